package replication

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/murmurate/murmurate/cluster/ownership"
	"github.com/murmurate/murmurate/internal/timing/tick"
)

// unacknowledged returns how many messages n still holds for its peers.
func (n *meshNode) unacknowledged() (messages int) {
	n.update(func() {
		for _, s := range n.streams.outgoing {
			messages += len(s.queue)
		}
	})
	return messages
}

// loseNext loses the next one-way message of a stream, and returns whether that has happened.
func (m *mesh) loseNext() *atomic.Bool {
	var lost atomic.Bool
	m.loseOneWay.Store(new(func(message []byte) bool {
		var h header
		decodePrefix(message, h.code)
		return h.Number != 0 && !lost.Swap(true)
	}))
	return &lost
}

func TestCallsCauseNoAnswers(t *testing.T) {
	inPair(t, func(m *mesh, a, b *meshNode) {
		m.posted.Store(0)
		for _, class := range []ownership.Class{ownership.Available, ownership.Conserved, ownership.Durable} {
			c := b.counter(m.t, class)
			c.subject.Hi += uint64(class)
			for range 50 {
				b.mustTake(m.t, c, 1)
				time.Sleep(5 * time.Millisecond)
			}
		}
		time.Sleep(3 * tick.Length)
		if n := m.posted.Load(); n > 0 {
			m.t.Errorf("%d messages were answered", n)
		}
		if n := a.unacknowledged() + b.unacknowledged(); n > 0 {
			m.t.Errorf("the heartbeats have not acknowledged %d messages", n)
		}
	})
}

// The receiver of ordinary changes sends nothing but heartbeats.
func TestAFullWindowDoesNotWaitForAHeartbeat(t *testing.T) {
	inPair(t, func(m *mesh, _, b *meshNode) {
		c := b.counter(m.t, ownership.Available)
		var flushes atomic.Int64
		m.tap.Store(new(func(_ *meshNode, it item) {
			if _, is := it.(*changesItem); is {
				flushes.Add(1)
			}
		}))
		for range 3 * window {
			b.mustTake(m.t, c, 1)
			b.update(func() { b.replicator.flushLocked(ownership.Primary) })
			time.Sleep(oneWay)
		}
		if got := flushes.Load(); got != 3*window {
			m.t.Errorf("%d of %d changes have left", got, 3*window)
		}
	})
}

func TestALostOneWayMessageIsSentAgain(t *testing.T) {
	const lease = 300 * time.Millisecond
	for name, c := range map[string]struct {
		breaks bool
		within time.Duration
	}{
		"its connection has broken":   {true, tick.Length},
		"the receiver has dropped it": {false, lease + tick.Length},
	} {
		t.Run(name, func(t *testing.T) {
			inPair(t, func(m *mesh, a, b *meshNode) {
				counter := b.counter(m.t, ownership.Available)
				lost := m.loseNext()
				b.mustTake(m.t, counter, 60)
				for !lost.Load() {
					time.Sleep(oneWay)
				}
				if c.breaks {
					time.Sleep(oneWay)
					m.connected.Store(new(time.Now()))
				}

				time.Sleep(c.within + 2*oneWay)
				m.split.Store(true)
				time.Sleep(failover)
				a.wantLeft(m.t, counter, 40)
			})
		})
	}
}

func TestAnAcknowledgmentCountsOnlyBetweenItsProcesses(t *testing.T) {
	inPair(t, func(m *mesh, a, b *meshNode) {
		lost := m.loseNext()
		b.mustTake(m.t, b.counter(m.t, ownership.Available), 1)
		for !lost.Load() {
			time.Sleep(oneWay)
		}

		earlier := func(p ownership.Process) ownership.Process {
			p.Instance--
			return p
		}
		const all = 1 << 62
		for _, c := range []struct {
			from, to ownership.Process
			left     int
		}{
			{a.self, earlier(b.self), 1},
			{earlier(a.self), b.self, 1},
			{a.self, b.self, 0},
		} {
			h := header{From: c.from, To: c.to, Delivered: all}
			b.Receive("a", h.withItems(nil))
			if got := b.unacknowledged(); got != c.left {
				m.t.Errorf("after %+v, %d messages are left, want %d", h, got, c.left)
			}
		}
	})
}

func TestChangesLeaveWithinATickWhateverTheLease(t *testing.T) {
	inPair(t, func(m *mesh, a, b *meshNode) {
		a.owner.SetDeadline(time.Second)
		b.owner.SetDeadline(time.Second)
		time.Sleep(5 * time.Second)
		if lease := b.published.Load().Config(ownership.Primary).Lease; lease < time.Second {
			m.t.Fatalf("the lease is only %v", lease)
		}

		var left atomic.Bool
		m.tap.Store(new(func(_ *meshNode, it item) {
			if _, is := it.(*changesItem); is {
				left.Store(true)
			}
		}))
		c := b.counter(m.t, ownership.Available)
		for range 20 {
			left.Store(false)
			b.mustTake(m.t, c, 1)
			time.Sleep(tick.Length + oneWay)
			if !left.Load() {
				m.t.Fatal("a change has waited for longer than a tick")
			}
			time.Sleep(17 * time.Millisecond) // to try other times within a tick
		}
	})
}
