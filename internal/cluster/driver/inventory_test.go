package driver

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/cluster/ownership"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
)

// returnAfterCut has the standby b miss a second charge of 10 counters and the reset of 10 others,
// of 200, and then take them over. away runs before b returns. It returns the marks and the bytes of state that b is then sent.
func returnAfterCut(m *mesh, a, b *meshNode, away func(unchanged []counter)) (marks, stateBytes int64) {
	counters := a.fill(m.t, a.counter(m.t, ownership.Durable), 200)
	time.Sleep(time.Second)
	m.cut.Store(true)
	time.Sleep(failover)
	charged, reset, unchanged := counters[:10], counters[10:20], counters[20:]
	for i := range charged {
		a.mustTake(m.t, charged[i], 1)
		call, results := reset[i].call(0)
		call.Op = limiter.Reset
		if _, err := a.owner.Do(call, results); err != nil {
			m.t.Fatal(err)
		}
	}
	var sent [2]atomic.Int64
	m.tap.Store(new(func(from *meshNode, it item) {
		if it, is := it.(*messageItem); is && from == a && it.Attached != nil && it.Attached.Partition == counters[0].partition() {
			sent[0].Add(int64(len(it.Attached.Durable)))
			sent[1].Add(int64(len(it.Attached.State)))
		}
	}))
	away(unchanged)
	m.cut.Store(false)
	time.Sleep(10 * time.Second)
	if err := a.Drain(m.t.Context()); err != nil {
		m.t.Fatal(err)
	}
	b.wantUsed(m.t, charged, 2)
	b.wantUsed(m.t, unchanged, 1)
	b.wantUsed(m.t, reset, 0)
	return sent[0].Load(), sent[1].Load()
}

func TestReturningNodeIsSentOnlyWhatChanged(t *testing.T) {
	inPair(t, func(m *mesh, a, b *meshNode) {
		if marks, stateBytes := returnAfterCut(m, a, b, func([]counter) {}); marks > 20 || stateBytes > 20*64 {
			m.t.Errorf("%d marks and %d bytes of state were sent for 20 changed counters", marks, stateBytes)
		}
	})
}

func TestReturningNodeIsSentWhatItsDiskHasLost(t *testing.T) {
	inPair(t, func(m *mesh, a, b *meshNode) {
		returnAfterCut(m, a, b, func(unchanged []counter) {
			for _, c := range unchanged[:50] {
				b.disk.Forget([]limiter.CounterID{c.id()})
			}
		})
	})
}

func TestNoCountIsLostWithAnInventory(t *testing.T) {
	testkit.FullOnly(t)
	var forgot atomic.Bool
	for name, fault := range map[string]func(from, to *meshNode, answered bool) (lost bool){
		"the request is lost": func(_, _ *meshNode, answered bool) bool { return !answered },
		"the answer is lost":  func(_, _ *meshNode, answered bool) bool { return answered },
		"the receiver forgets it": func(from, to *meshNode, answered bool) bool {
			if answered && forgot.CompareAndSwap(false, true) {
				to.update(func() { to.inboxes[from.self.ID].inventory.marks = nil })
			}
			return false
		},
	} {
		t.Run(name, func(t *testing.T) {
			inPair(t, func(m *mesh, a, b *meshNode) {
				var struck atomic.Bool
				returnAfterCut(m, a, b, func([]counter) {
					m.inventoryFault.Store(new(func(from, to *meshNode, answered bool) bool {
						struck.Store(true)
						return fault(from, to, answered)
					}))
				})
				if !struck.Load() {
					m.t.Error("no inventory was requested")
				}
			})
		})
	}
}
