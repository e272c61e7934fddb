package driver

import (
	"errors"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/cluster/base"
	"github.com/murmurate/murmurate/internal/cluster/ownership"
	"github.com/murmurate/murmurate/limiter"
)

// largeQuota is a counter whose replica is sent 10 units at a time. Its owner's disk covers 1,000.
type largeQuota struct {
	counter
	node *meshNode
	// atOnce counts the calls that were decided without a wait.
	atOnce int
	soft   bool
}

// newLargeQuota has n admit the first unit.
func newLargeQuota(t *testing.T, n *meshNode) *largeQuota {
	q := &largeQuota{counter: n.counter(t, ownership.Durable), node: n}
	if err := q.do(limiter.Take, 1); err != nil {
		t.Fatal(err)
	}
	id := q.id()
	n.disk.Lower(id, mark{id, limiter.Window{Used: 1000, End: n.o.Table.Window(id).End}}.window, 0)
	time.Sleep(time.Second) // for the end of the window, which the first call has moved, to be stored
	q.atOnce = 0
	return q
}

func (q *largeQuota) do(op limiter.Op, cost int64) error {
	call, results := q.call(cost)
	call.Charges[0].Limit.Count, call.Charges[0].Limit.Soft = 10*advanceDivisor, q.soft
	call.Op, call.Hold, call.Lapse = op, limiter.HoldID{Lo: 1}, time.Second
	kept, err := q.node.owner.Do(call, results)
	switch {
	case err != nil:
		return err
	case kept != nil:
		return kept(defaultDeadline)
	}
	q.atOnce++
	return nil
}

func TestCoveredTakesStayWithinTheReplicasMark(t *testing.T) {
	inPair(t, func(m *mesh, a, b *meshNode) {
		q := newLargeQuota(m.t, b)
		a.disk.stalled.Store(true)
		for range 9 {
			if err := q.do(limiter.Take, 1); err != nil {
				m.t.Fatal(err)
			}
		}
		if q.atOnce != 9 {
			m.t.Errorf("%d takes were decided at once, want 9", q.atOnce)
		}
		if err := q.do(limiter.Take, 1); !errors.Is(err, base.ErrNotKept) {
			m.t.Errorf("past the replica's mark: %v, want ErrNotKept", err)
		}
	})
}

func TestTakesWaitForAnAdvanceThatIsNotConfirmed(t *testing.T) {
	inPair(t, func(m *mesh, a, b *meshNode) {
		q := newLargeQuota(m.t, b)
		a.disk.stalled.Store(true)
		first := make(chan error)
		go func() { first <- q.do(limiter.Take, 10) }()
		time.Sleep(defaultDeadline / 2)
		if err := q.do(limiter.Take, 1); !errors.Is(err, base.ErrNotKept) {
			m.t.Errorf("below a mark that is sent but not confirmed: %v, want ErrNotKept", err)
		}
		<-first
	})
}

func TestCoveredTakesLeaveReservedUnitsAlone(t *testing.T) {
	inPair(t, func(m *mesh, _, b *meshNode) {
		q := newLargeQuota(m.t, b)
		if err := errors.Join(q.do(limiter.Hold, 9), q.do(limiter.Take, 1)); err != nil || q.atOnce != 1 {
			m.t.Errorf("%d calls were decided at once, want only the hold (%v)", q.atOnce, err)
		}
	})
}

func TestCoveredTakesNeedTheLease(t *testing.T) {
	inPair(t, func(m *mesh, _, b *meshNode) {
		q := newLargeQuota(m.t, b)
		m.cut.Store(true)
		time.Sleep(failover)
		if err := q.do(limiter.Take, 1); err == nil {
			m.t.Error("a take was decided without a lease")
		}
	})
}

func TestDurableCallsDoNotTakeTheDriversLock(t *testing.T) {
	inPair(t, func(m *mesh, _, b *meshNode) {
		q := newLargeQuota(m.t, b)
		call, results := q.call(50)
		b.mu.Lock()
		covered := q.do(limiter.Take, 1)
		kept, err := b.owner.Do(call, results)
		b.mu.Unlock()
		if covered != nil || err != nil || kept == nil {
			m.t.Fatalf("the covered take: %v; the other: %v, waits %t", covered, err, kept != nil)
		}
		if err := kept(defaultDeadline); err != nil || results[0].Remaining != 48 {
			m.t.Errorf("%d units remain, want 48 (%v)", results[0].Remaining, err)
		}
	})
}

func TestBilledLimitsReserveNothingAhead(t *testing.T) {
	inPair(t, func(m *mesh, a, b *meshNode) {
		q := &largeQuota{counter: b.counter(m.t, ownership.Durable), node: b, soft: true}
		if err := errors.Join(q.do(limiter.Take, 20_000), q.do(limiter.Take, 1)); err != nil {
			m.t.Fatal(err)
		}
		if got := storedRecord(a.disk, q.id()).Used; got != 20_001 {
			m.t.Errorf("the replica has stored %d, want 20001", got)
		}
	})
}
