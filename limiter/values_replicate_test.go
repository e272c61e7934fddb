package limiter_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/base/codec"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/limiter/keyspace"
)

// slide removes items from the front of a list, and adds copies of one at its end.
func (v *valueTable) slide(key uint64, removed, added int, item string) {
	testkit.Must(v.t, v.run(key, func(value *keyspace.Value, _ time.Duration) bool {
		var list keyspace.Elements
		list.Open(value, keyspace.List)
		n := list.Len()
		insertions := slices.Repeat([]keyspace.Edit{{From: n, To: n, Inserts: true, Text: item}}, added)
		testkit.Must(v.t, list.Store(value, append([]keyspace.Edit{{To: min(removed, n)}}, insertions...)))
		return true
	}))
}

// flush returns the table's changes, or nil.
func (v *valueTable) flush(takesEdits, closes bool) (changes []byte) {
	v.Flush(v.now, limiter.FlushOptions{
		Visit:      func(_ int, state []byte) { changes = state },
		TakesEdits: func(int) bool { return takesEdits },
		Closes:     closes,
	})
	return changes
}

// look returns the encoded values of some keys, even of a replica.
func (v *valueTable) look(keys ...uint64) []byte {
	call := limiter.NewExecute(counterKey.Lo, &keyspace.Program{Keys: keys})
	testkit.Must(v.t, v.Look(v.now, &call, make([]limiter.Result, 1)))
	return call.Program.Reply
}

// valuePair is an owner and its replica, with the states that are on their way.
type valuePair struct {
	*rand.Rand
	t              *testing.T
	owner, replica *valueTable
	queue          [][]byte
	// lost is set if the replica has missed changes since its last full state.
	lost bool
}

func (p *valuePair) write() {
	key := p.Uint64N(2)
	item := fmt.Sprintf("%040d", p.Uint64())
	switch p.IntN(25) {
	case 0:
		testkit.Must(p.t, p.owner.trySet(key, keyspace.Value{}))
	case 1, 2:
		testkit.Must(p.t, p.owner.run(key, func(v *keyspace.Value, _ time.Duration) bool {
			v.Expires = true
			v.End = p.owner.now.Wall/1e6 + p.Int64N(9*time.Hour.Milliseconds())
			return true
		}))
	case 3, 4: // a read can prolong the value
		testkit.Must(p.t, p.owner.run(key, func(*keyspace.Value, time.Duration) bool { return true }))
	case 5, 6, 7, 8, 9, 10:
		p.owner.slide(key, p.IntN(200), p.IntN(300), item)
	default: // the size stays, so only the version shows that a replica has missed this
		p.owner.slide(key, 1, 1, item)
	}
}

func (p *valuePair) send(state []byte) {
	if state != nil {
		p.queue = append(p.queue, slices.Repeat([][]byte{state}, 1+p.IntN(2))...)
	}
}

// deliver empties the queue, and fetches a full state after an error, as the driver does.
func (p *valuePair) deliver() {
	queue := p.queue
	p.queue = nil
	for _, state := range queue {
		err := p.replica.Update(p.replica.now, 0, state)
		if err == nil {
			continue
		}
		if !p.lost {
			p.t.Fatalf("nothing was lost, but: %v", err)
		}
		testkit.Must(p.t, p.replica.Update(p.replica.now, 0, p.owner.State(p.owner.now, 0)))
		p.lost = false
		return
	}
}

func (p *valuePair) mustAgree(closes bool) {
	if p.lost { // the replica finds out from the next change
		p.owner.slide(0, 0, 1, "next")
		p.owner.slide(1, 0, 1, "next")
	}
	p.send(p.owner.flush(true, closes))
	p.deliver()
	p.lost = false
	if !bytes.Equal(p.owner.look(0, 1), p.replica.look(0, 1)) {
		p.t.Fatal("the replica differs from the owner")
	}
}

func (p *valuePair) step() {
	switch p.IntN(20) {
	case 0, 1:
		p.send(p.owner.flush(true, false))
	case 2:
		changes := p.owner.flush(false, false)
		mustHoldWholeLists(p.t, changes)
		p.send(changes)
	case 3:
		p.deliver()
		p.owner.flush(true, false)
		p.lost = true
	case 4:
		p.send(p.owner.State(p.owner.now, 0))
	case 5: // for a disk, or another replica
		p.owner.State(p.owner.now, 0)
	case 6:
		p.send(p.owner.Copy(p.owner.now, 0))
	case 7:
		p.mustAgree(false)
		p.replica.now = p.owner.wait(time.Duration(p.IntN(3)) * time.Hour).now
	case 8:
		p.mustAgree(true)
		p.owner, p.replica = p.replica, p.owner
		p.owner.flush(true, false) // drops what it has recorded as a replica
		p.owner.Open(0)
	default:
		p.write()
	}
}

// mustHoldWholeLists fails unless a state has only whole lists and deletions.
func mustHoldWholeLists(t *testing.T, state []byte) {
	section, _ := keyspace.CutSection(state)
	r := codec.Reader{Rest: section}
	for r.Take(keyspace.SectionHeaderBytes); len(r.Rest) > 0; {
		r.Take(24) // the key and the time
		if v := keyspace.ReadValue(&r); r.Bad || (v.Kind != keyspace.List && v.Kind != keyspace.Missing) {
			t.Fatalf("the state has a value of kind %d", v.Kind)
		}
	}
}

func TestReplicaFollowsLargeValues(t *testing.T) {
	t.Parallel()
	for seed := range testkit.Pick(t, 2, 30) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			options := limiter.TableOptions{Track: true}
			p := valuePair{Rand: rand.New(rand.NewPCG(uint64(seed), 0)), t: t, owner: newValueTable(t, options), replica: newValueTable(t, options)}
			p.replica.Close(0)
			for range 1000 {
				p.step()
			}
			p.mustAgree(true)
			for _, table := range []*valueTable{p.owner, p.replica} {
				table.Withdraw(table.now, 0)
				if table.Len() != 0 {
					t.Errorf("an empty table counts %d entries", table.Len())
				}
			}
		})
	}
}

func TestHugeValueIsRarelySentWhole(t *testing.T) {
	t.Parallel()
	v := newValueTable(t, limiter.TableOptions{Track: true})
	item := strings.Repeat("x", 96)
	expect := func(what string, changes []byte, least, most int) {
		t.Helper()
		if len(changes) < least || len(changes) > most {
			t.Errorf("%s has %d bytes, want %d to %d", what, len(changes), least, most)
		}
	}
	v.slide(1, 0, 20_000, item)
	expect("the first flush", v.flush(false, false), 2e6, 3e6)
	v.slide(1, 0, 1, item)
	v.State(v.now, 0)
	v.slide(1, 0, 1, item)
	expect("a flush of edits", v.flush(true, false), 200, 400)
	v.slide(1, 0, 1, item)
	expect("an early flush", v.wait(20*time.Millisecond).flush(false, false), 0, 10)
	expect("a later flush, without another write", v.wait(200*time.Millisecond).flush(false, false), 2e6, 3e6)
	v.slide(1, 0, 1, item)
	expect("an early flush", v.flush(false, false), 0, 10)
	expect("the last flush", v.flush(false, true), 2e6, 3e6)
}

func TestHugeValueDoesNotKeepOtherKeysFromALocalCopy(t *testing.T) {
	t.Parallel()
	v := newValueTable(t, limiter.TableOptions{})
	v.slide(1, 0, 10_000, strings.Repeat("x", 96))
	testkit.Must(t, v.trySet(2, intValue(7)))
	r := codec.Reader{Rest: v.look(1, 2)}
	if huge, small := keyspace.ReadValue(&r), keyspace.ReadValue(&r); huge.Kind != keyspace.Missing || small.Int != 7 {
		t.Errorf("got %+v and %+v", huge, small)
	}
}
