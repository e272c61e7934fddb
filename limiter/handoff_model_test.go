package limiter_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/murmurate/murmurate/limiter"
)

// testPartitions is small, so that subjects often share a partition.
const testPartitions = 8

func partitionOf(s limiter.Subject) int { return int(s.Point() >> (64 - 3)) }

// handoffModel moves partitions between two tables with different clocks, and compares their
// results with a reference table that never hands off. A third table holds replicas.
type handoffModel struct {
	chooser
	tables    [3]*limiter.Table
	offsets   [3]int64 // of each table's Instant.Mono
	copied    [testPartitions]bool
	reference *limiter.Table
	owner     [testPartitions]int // index in tables
	now       limiter.Instant
	subjects  []limiter.Subject
	limits    []*limiter.Limit
	calls     []limiter.Call           // earlier calls with a hold, lease or receipt
	ended     map[limiter.HoldID]int64 // Instant.Mono at which each hold ended
	charged   map[limiter.ReceiptID]int64
	ids       uint64
	last      limiter.Result
	log       strings.Builder
}

func newHandoffModel(c chooser) *handoffModel {
	options := limiter.TableOptions{MaxKeys: 1000, Partitions: testPartitions}
	m := &handoffModel{
		chooser: c, reference: limiter.NewTable(options), now: limiter.At(epoch), ended: map[limiter.HoldID]int64{}, charged: map[limiter.ReceiptID]int64{},
		offsets: [3]int64{0, pick(c, 0, 1, -int64(time.Hour), epoch, 987_654_321_012_345), 12345},
	}
	options.Closed = true
	options.Track = true
	for i := range m.tables {
		options.Forget = m.choose(4) > 0
		m.tables[i] = limiter.NewTable(options)
	}
	for p := range testPartitions {
		m.tables[0].Open(p)
	}
	for i := range uint64(4) {
		m.subjects = append(m.subjects, limiter.Subject{Hi: i / 2, Lo: i * 5 / 4})
	}
	for i := range 3 {
		a := pick(c, limiter.Algorithms()...)
		l := randomLimit(c, a)
		if a == limiter.Concurrency {
			l.Count = pick(c, int64(1), 2, 5)
			l.Period = pick(c, time.Second, time.Minute)
		}
		l.Count = max(l.Count, 1) // a forced charge is not kept under a count of 0
		l.Name = fmt.Sprint("l", i)
		m.limits = append(m.limits, &l)
		fmt.Fprintf(&m.log, "limit %+v\n", l)
	}
	return m
}

func (m *handoffModel) at(table int) limiter.Instant {
	return limiter.Instant{Mono: m.now.Mono + m.offsets[table], Wall: m.now.Wall}
}

// move hands off a partition, and sometimes deposits its state twice. It describes a failure, or
// returns "".
func (m *handoffModel) move(p int) string {
	from := m.owner[p]
	to := 1 - from
	fmt.Fprintf(&m.log, "%d moves to %d\n", p, to)
	state, err := m.withdraw(from, p)
	if err != nil {
		return err.Error()
	}
	m.owner[p] = to
	if m.choose(4) == 0 { // the state arrives late, after replication has begun
		m.tables[to].Open(p)
		if err := m.copy(p); err != nil {
			return err.Error()
		}
	}
	if err := m.tables[to].Deposit(m.at(to), p, state); err != nil {
		return err.Error()
	}
	if once := m.tables[to].Len(); m.choose(2) == 0 {
		if err := m.tables[to].Deposit(m.at(to), p, state); err != nil || m.tables[to].Len() != once {
			return fmt.Sprintf("the same again: %v, %d counters after %d", err, m.tables[to].Len(), once)
		}
	}
	if m.tables[from].Has(p) || !m.tables[to].Has(p) {
		return "the wrong table has it"
	}
	return ""
}

// withdraw removes a partition from a table. It sometimes returns the replica's state instead, as
// in a failover.
func (m *handoffModel) withdraw(from, p int) ([]byte, error) {
	copied := m.copied[p] && m.choose(2) == 0
	if copied {
		if err := m.update(); err != nil {
			return nil, err
		}
	}
	m.copied[p] = false
	state := m.tables[from].Withdraw(m.at(from), p)
	if copied {
		fmt.Fprintf(&m.log, "%d was copied\n", p)
		state = m.tables[replicaTable].Withdraw(m.at(replicaTable), p)
	}
	return state, nil
}

// replicaTable is the index of the table that holds the replicas.
const replicaTable = 2

// copy replaces the replica of a partition with a snapshot.
func (m *handoffModel) copy(p int) error {
	fmt.Fprintf(&m.log, "%d is copied\n", p)
	m.copied[p] = true
	owner := m.tables[m.owner[p]]
	state := pick(m, owner.Copy, owner.State)(m.at(m.owner[p]), p)
	return m.tables[replicaTable].Update(m.at(replicaTable), p, state)
}

// update applies pending changes to the replicas: as edits, or whole and sometimes twice.
func (m *handoffModel) update() (err error) {
	m.log.WriteString("copies are updated\n")
	for i := range replicaTable {
		if m.choose(3) > 0 {
			m.tables[i].Flush(m.at(i), asEdits(func(p int, state []byte) {
				if m.copied[p] && m.tables[replicaTable].Update(m.at(replicaTable), p, state) != nil {
					err = errors.Join(err, m.copy(p)) // the replica has swept a charge that the edits refund
				}
			}))
		}
		m.tables[i].Changed(m.at(i), func(p int, state []byte) {
			for n := int64(0); m.copied[p] && n <= m.choose(2); n++ {
				err = errors.Join(err, m.tables[replicaTable].Update(m.at(replicaTable), p, state))
			}
		})
	}
	return err
}

func asEdits(visit func(p int, state []byte)) limiter.FlushOptions {
	return limiter.FlushOptions{Visit: visit, TakesEdits: func(int) bool { return true }}
}

// call returns a new call, or a follow-up to an earlier one.
func (m *handoffModel) call() limiter.Call {
	if len(m.calls) > 0 && m.choose(3) == 0 {
		return m.followUp(m.calls[m.choose(int64(len(m.calls)))])
	}
	m.ids++
	call := limiter.Call{
		Op:       pick(m, limiter.Take, limiter.Take, limiter.Hold, limiter.Acquire, limiter.Peek, limiter.Reset),
		Subject:  pick(m, m.subjects...),
		Conserve: m.choose(8) == 0,
	}
	switch call.Op {
	case limiter.Hold:
		call.Hold = limiter.HoldID{Hi: 9, Lo: m.ids}
		call.Lapse = pick(m, time.Millisecond, time.Second, limiter.MaxLapse)
	case limiter.Acquire:
		call.Lease = limiter.LeaseID{Lo: m.ids}
		call.TTL = pick(m, time.Second, time.Minute)
	default:
	}
	if call.Op != limiter.Peek && call.Op != limiter.Reset && m.choose(2) == 0 {
		call.Receipt = limiter.ReceiptID{Hi: 7, Lo: m.ids}
		m.charged[call.Receipt] = m.now.Mono
	}
	cost := pick(m, int64(1), 1, 2, 3, m.last.Remaining)
	for _, l := range m.limits {
		if m.choose(3) > 0 || len(call.Charges) == 0 {
			charge := limiter.Charge{Limit: l, Tag: l.Tag(), Cost: cost, Group: uint32(m.choose(3))}
			if m.choose(3) == 0 {
				charge.Cooldown = pick(m, time.Second, time.Minute)
				charge.Extend = m.choose(2) == 0
			}
			call.Charges = append(call.Charges, charge)
		}
	}
	if call.Hold.Lo+call.Lease.Lo+call.Receipt.Lo != 0 {
		m.calls = append(m.calls, call)
	}
	return call
}

// followUp confirms, cancels, renews, releases or settles.
func (m *handoffModel) followUp(call limiter.Call) limiter.Call {
	call.Charges = slices.Clone(call.Charges)
	slots := slices.DeleteFunc(slices.Clone(call.Charges), func(c limiter.Charge) bool {
		return c.Limit.Algorithm != limiter.Concurrency || c.Cost == 0
	})
	units := slices.DeleteFunc(slices.Clone(call.Charges), func(c limiter.Charge) bool { return c.Limit.Algorithm == limiter.Concurrency })
	if len(units) > 0 && call.Receipt.Lo != 0 && m.now.Mono-m.charged[call.Receipt] < int64(limiter.ReceiptLife) && m.choose(2) == 0 {
		call.Op = limiter.Settle
		call.Charged = units[0].Cost
		call.Charges = units
		actual := pick(m, 0, call.Charged/2, call.Charged, call.Charged+1)
		for i := range units {
			units[i].Cost = actual
		}
		return call
	}
	at, ended := m.ended[call.Hold]
	switch {
	case call.Op == limiter.Hold && ended && m.now.Mono-at > int64(2*time.Second):
		call.Op = limiter.Peek // the tables may have forgotten the hold
	case call.Op == limiter.Hold:
		if !ended {
			m.ended[call.Hold] = m.now.Mono
		}
		call.Op = pick(m, limiter.Confirm, limiter.Cancel, limiter.Occupy)
		if call.Op == limiter.Occupy {
			call.Lease = limiter.LeaseID(call.Hold)
			call.TTL = time.Minute
		}
	case call.Op == limiter.Acquire && len(slots) > 0:
		call.Op = pick(m, limiter.Renew, limiter.Release)
		call.Charges = slots
	default:
		call.Op = limiter.Peek
	}
	return call
}

func (m *handoffModel) step() string {
	ahead := pick(m, 0, 0, 1, time.Millisecond, time.Second, 3*time.Second, m.last.RetryAfter, m.last.NextUnit, m.last.ResetAfter-1)
	ahead = min(max(ahead, 0), 10*time.Minute) // receipts last for an hour
	m.now.Mono += int64(ahead)
	m.now.Wall += int64(ahead)
	if m.choose(3) == 0 {
		if failure := m.move(partitionOf(pick(m, m.subjects...))); failure != "" {
			return failure
		}
	}
	if err := m.stepReplicas(); err != nil {
		return err.Error()
	}
	call := m.call()
	p := partitionOf(call.Subject)
	got := make([]limiter.Result, len(call.Charges))
	want := make([]limiter.Result, len(call.Charges))
	fmt.Fprintf(&m.log, "+%v %+v\n", time.Duration(m.now.Mono-epoch), call)
	if err := m.tables[1-m.owner[p]].Do(m.at(1-m.owner[p]), &call, got); !errors.Is(err, limiter.ErrElsewhere) {
		return fmt.Sprintf("the other table: %v", err)
	}
	err := m.tables[m.owner[p]].Do(m.at(m.owner[p]), &call, got)
	wantErr := m.reference.Do(m.now, &call, want)
	if (err == nil) != (wantErr == nil) {
		return fmt.Sprintf("got error %v, want %v", err, wantErr)
	}
	if err == nil && !slices.Equal(got, want) {
		return fmt.Sprintf("got %+v\nwant %+v", got, want)
	}
	for _, table := range m.tables {
		if err := table.Audit(); err != nil {
			return err.Error()
		}
	}
	m.last = want[0]
	return ""
}

// stepReplicas randomly snapshots, updates or sweeps the replicas.
func (m *handoffModel) stepReplicas() error {
	switch m.choose(8) {
	case 1, 2:
		return m.copy(partitionOf(pick(m, m.subjects...)))
	case 3, 4:
		return m.update()
	case 5:
		m.tables[replicaTable].Sweep(m.at(replicaTable), 1000)
	}
	return nil
}

// No sequence of handoffs changes any result.
func TestHandoffsDoNotChangeResults(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		m := newHandoffModel(rapidChooser{t})
		for range 40 {
			if failure := m.step(); failure != "" {
				t.Fatalf("%s\n%s", m.log.String(), failure)
			}
		}
		for p := range testPartitions {
			for i, table := range m.tables {
				table.Withdraw(m.at(i), p)
			}
		}
		for i, table := range m.tables {
			if n := table.Len(); n != 0 {
				t.Fatalf("%s\ntable %d, of which all was withdrawn, has %d", m.log.String(), i, n)
			}
		}
	})
}
