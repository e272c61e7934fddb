package replication

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/cluster/ownership"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
)

// attempt starts a step of one job, whose estimate is 30, and gives its record time to reach the
// replica. finish returns its outcome.
func (n *meshNode) attempt(c counter, op limiter.Op, cost int64) (finish func() error) {
	call, results := c.call(cost)
	call.Op = op
	call.ID = limiter.CallID{Lo: 1}
	call.Receipt = limiter.ReceiptID{Lo: 2}
	if op == limiter.Settle {
		call.ID = limiter.CallID{}
		call.Charged = 30
	}
	if op.OfHold() {
		call.Hold = limiter.HoldID{Lo: 3}
	}
	if op == limiter.Hold {
		call.Lapse = time.Second
	}
	kept, err := n.owner.Do(call, results)
	time.Sleep(10 * diskDelay)
	return func() error {
		if kept == nil {
			return err
		}
		return kept(defaultDeadline)
	}
}

func TestFailoverChargesAnInterruptedJobOnce(t *testing.T) {
	t.Parallel()
	for name, interrupt := range map[string]func(*meshNode, counter){
		"check":         func(n *meshNode, c counter) { n.attempt(c, limiter.Take, 30) },
		"two attempts":  func(n *meshNode, c counter) { n.attempt(c, limiter.Take, 30); n.attempt(c, limiter.Take, 30) },
		"extra cost":    func(n *meshNode, c counter) { n.attempt(c, limiter.Take, 30)(); n.attempt(c, limiter.Settle, 45) },
		"hold":          func(n *meshNode, c counter) { n.attempt(c, limiter.Hold, 30)() },
		"canceled hold": func(n *meshNode, c counter) { n.attempt(c, limiter.Hold, 30)(); n.attempt(c, limiter.Cancel, 30)() },
		"failed write": func(n *meshNode, c counter) {
			n.disk.stalled.Store(true)
			n.attempt(c, limiter.Take, 30)()
			time.Sleep(10 * diskDelay)
		},
	} {
		t.Run(name, func(t *testing.T) {
			inPair(t, func(m *mesh, a, b *meshNode) {
				c := b.counter(m.t, ownership.Durable)
				interrupt(b, c)
				m.split.Store(true)
				time.Sleep(failover)
				testkit.Must(m.t, a.attempt(c, limiter.Take, 30)())
				testkit.Must(m.t, a.attempt(c, limiter.Settle, 45)())
				a.wantLeft(m.t, c, 55)
			})
		})
	}
}

func TestRepeatAfterAHandoffIsChargedOnce(t *testing.T) {
	inPair(t, func(m *mesh, a, b *meshNode) {
		c := b.counter(m.t, ownership.Durable)
		b.attempt(c, limiter.Take, 30)
		testkit.Must(m.t, b.Drain(m.t.Context()))
		testkit.Must(m.t, a.attempt(c, limiter.Take, 30)())
		a.wantLeft(m.t, c, 70)
	})
}

// The replica gets the call's record after the Drop, and its answer to the Drop starts the Transfer.
// Many transfers wait for a batch instead, so the test calls on every partition that is dropped.
func TestACallDoesNotWaitForAReplicaDroppedInAHandoff(t *testing.T) {
	t.Parallel()
	inMesh(t, []string{"a", "b", "c"}, func(m *mesh) {
		b := m.nodes["b"]
		counters := make(map[int]counter)
		for i := range uint64(1 << 16) {
			c := counter{limiter.Subject{Hi: i + 1, Lo: i + 1}, ownership.Durable}
			counters[c.partition()] = c
		}
		// With a slow replica, the target is ready for a Transfer when the answer to a Drop arrives.
		m.handling.Store(new(func(to *meshNode, _ int) time.Duration {
			if to == m.nodes["c"] {
				return 8 * time.Millisecond
			}
			return 0
		}))
		var calls atomic.Int64
		outcomes := make(chan error)
		m.watch(func(from *meshNode, message *ownership.Message) {
			if drop, is := message.Body.(ownership.Drop); is && from == b {
				calls.Add(1)
				go func() {
					_, err := b.take(counters[drop.Partition], 1)
					outcomes <- err
				}()
			}
		})

		drained := make(chan error)
		go func() { drained <- m.nodes["c"].Drain(m.t.Context()) }()
		testkit.Must(m.t, b.Drain(m.t.Context()))
		testkit.Must(m.t, <-drained)
		var stored, failed int
		for range calls.Load() {
			switch err := <-outcomes; {
			case err == nil:
				stored++
			case !cluster.IsElsewhere(err):
				failed++
			}
		}
		if stored == 0 || failed > 0 {
			m.t.Errorf("%d calls were stored and %d failed, want some and none", stored, failed)
		}
	})
}
