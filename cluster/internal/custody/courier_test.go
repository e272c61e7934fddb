package custody

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate/cluster/internal/base"
	"github.com/murmurate/murmurate/cluster/internal/clustertest"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/ring"
)

// forgetful is a session that breaks for a while when it should bring the answer
// to the first batch.
type forgetful struct {
	clustertest.Peer
	to          *Custody
	broke, away atomic.Bool
}

func (p *forgetful) Reachable() bool { return !p.away.Load() }

func (p *forgetful) Post(_ context.Context, _ time.Time, b []byte) ([]byte, error) {
	answer := p.to.Receive("a", b)
	if b[0] != parcelBatch || p.broke.Swap(true) {
		return answer, nil
	}
	p.away.Store(true)
	return nil, errors.New("the session broke")
}

// Whether a batch has come is not known when the session breaks before the
// answer. Its partitions must not be counted on both sides then.
func TestBatchInDoubtIsNobodyElses(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		clock := base.NewClock()
		begin := func() (*limiter.Table, *Custody) {
			table := closedTable()
			c := New(Options{Table: table, Clock: clock})
			t.Cleanup(c.Close)
			return table, c
		}
		tableA, a := begin()
		tableB, b := begin()
		a.Follow(clustertest.View(t, nil, "a"))
		joined := clustertest.View(t, nil, "a", "b")
		joined.Self, joined.Holders = "b", []string{"a"}
		b.Follow(joined)
		session := &forgetful{to: b}
		a.Follow(clustertest.View(t, map[string]base.Peer{"b": session}, "a", "b"))
		both := func() (n int) {
			for p := range ring.Partitions {
				if tableA.Has(p) && tableB.Has(p) {
					n++
				}
			}
			return n
		}
		time.Sleep(time.Second)
		synctest.Wait()
		if n := both(); !session.broke.Load() || n > 0 {
			t.Errorf("%d partitions are open on both nodes", n)
		}
		session.away.Store(false)
		time.Sleep(time.Second)
		synctest.Wait()
		if n := both(); n > 0 || !b.Settled() {
			t.Errorf("afterwards %d partitions are open on both nodes; all are where they belong: %v", n, b.Settled())
		}
	})
}

// doorstep is a session whose member takes all parcels. If there is an outcome, a batch
// waits for that.
type doorstep struct {
	clustertest.Peer
	outcome chan error
}

func (p *doorstep) Post(_ context.Context, _ time.Time, b []byte) ([]byte, error) {
	if b[0] == parcelBatch && p.outcome != nil {
		if err := <-p.outcome; err != nil {
			return nil, err
		}
	}
	return []byte{answerTaken}, nil
}

// A courier passes over what is on its way with another, and rests. Whatever is here of that
// when the way has ended must not stay for good.
func TestNothingStaysBehindABatch(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		meanwhile func(*testing.T, *Custody)
		outcome   error
	}{
		"it fails, and its member has a new courier": {func(t *testing.T, a *Custody) {
			a.Follow(clustertest.View(t, nil, "b"))
			a.Follow(clustertest.View(t, map[string]base.Peer{"b": new(doorstep)}, "b"))
		}, base.ErrNotSent},
		"it arrives, and another member needs a copy": {func(t *testing.T, a *Custody) {
			copies := parcel{kind: parcelCopy, epoch: clustertest.View(t, nil, "b").Epoch, partitions: []int{0}, marked: partitions{true}}
			copies.states = [][]byte{closedTable().Copy(limiter.At(0), 0)}
			if answer := a.Receive("d", copies.encode()); answer[0] != answerTaken {
				t.Errorf("the copy is answered %d", answer)
			}
			v := clustertest.View(t, map[string]base.Peer{"b": new(doorstep), "c": new(doorstep)}, "c")
			v.Evicted = map[string]bool{"d": true}
			a.Follow(v)
		}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				a := New(Options{Table: closedTable(), Clock: base.NewClock(), Standby: &StandbyOptions{
					Copies: closedTable(), Heard: func(string, uint64) bool { return false },
					Debts: func(func(int, bool) bool) {}, Renew: func() {},
				}})
				defer a.Close()
				a.Follow(clustertest.View(t, nil, "a"))
				slow := &doorstep{outcome: make(chan error)}
				a.Follow(clustertest.View(t, map[string]base.Peer{"b": slow}, "b"))
				synctest.Wait()
				c.meanwhile(t, a)
				synctest.Wait()
				slow.outcome <- c.outcome
				close(slow.outcome)
				synctest.Wait()
				if trouble := a.Trouble(); trouble != "" {
					t.Error("nothing goes on any more, and the node is " + trouble)
				}
			})
		})
	}
}

func closedTable() *limiter.Table {
	return limiter.NewTable(limiter.TableOptions{Partitions: ring.Partitions, Closed: true})
}
