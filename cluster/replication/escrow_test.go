package replication

import (
	"testing"
	"time"

	"github.com/murmurate/murmurate/cluster/ownership"
	"github.com/murmurate/murmurate/limiter"
)

// admits has n decide one step of a hold, as a router does in a check of several policies.
func (n *meshNode) admits(t *testing.T, op limiter.Op, hold uint64, c counter, units int64) bool {
	t.Helper()
	call, results := c.call(units)
	call.Op = op
	call.Hold = limiter.HoldID{Lo: hold}
	if op == limiter.Hold {
		call.Lapse = limiter.MaxLapse
	} else {
		call.Recheck = true
	}

	kept, err := n.owner.Do(call, results)
	if err == nil && kept != nil {
		err = kept(defaultDeadline)
	}
	if err != nil {
		t.Fatal(err)
	}
	return results[0].Allowed
}

func TestAConfirmationFromEscrowStartsFromTheCopy(t *testing.T) {
	inPair(t, func(m *mesh, a, b *meshNode) {
		c := a.counter(m.t, ownership.Conserved)
		a.mustTake(m.t, c, 30)
		m.split.Store(true)
		time.Sleep(failover)

		if b.admits(m.t, limiter.Confirm, 1, c, 21) {
			m.t.Error("a hold of another node was confirmed with 21 units, although the escrow has 20 left")
		}
		if !b.admits(m.t, limiter.Hold, 2, c, 20) || !b.admits(m.t, limiter.Confirm, 2, c, 20) {
			m.t.Error("the last 20 units of the escrow could not be held and confirmed")
		}
	})
}

func TestAConfirmationLeavesReservedEscrow(t *testing.T) {
	inPair(t, func(m *mesh, a, b *meshNode) {
		c := a.counter(m.t, ownership.Conserved)
		m.split.Store(true)
		if !a.admits(m.t, limiter.Hold, 1, c, 60) {
			m.t.Fatal("the owner did not hold 60 units before it noticed the split")
		}
		time.Sleep(failover)

		b.mustTake(m.t, c, 50)
		if a.admits(m.t, limiter.Confirm, 1, c, 60) {
			m.t.Error("the two sides have admitted 110 of 100 units")
		}
	})
}
