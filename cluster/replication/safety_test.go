package replication

import (
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/cluster/ownership"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/internal/timing/tick"
	"github.com/murmurate/murmurate/limiter"
)

// failover is long enough for a to take over from b, and for b's lease to end.
const failover = time.Second

func TestChangesReachTheReplica(t *testing.T) {
	inPair(t, func(m *mesh, a, b *meshNode) {
		c := b.counter(m.t, ownership.Available)
		b.mustTake(m.t, c, 60)
		time.Sleep(tick.Length + 2*oneWay)
		m.split.Store(true)
		time.Sleep(failover)
		a.wantLeft(m.t, c, 40)
	})
}

func TestConservedCallWaitsForTheReplica(t *testing.T) {
	inPair(t, func(m *mesh, a, b *meshNode) {
		c := b.counter(m.t, ownership.Conserved)
		b.mustTake(m.t, c, 30)
		m.split.Store(true)
		if _, err := b.take(c, 1); !errors.Is(err, cluster.ErrNotKept) {
			m.t.Errorf("without the replica: %v, want ErrNotKept", err)
		}
		time.Sleep(failover)
		a.wantLeft(m.t, c, 20) // b's escrow of 50 is reserved
	})
}

func TestEscrowStartsFromTheCopy(t *testing.T) {
	inPair(t, func(m *mesh, a, b *meshNode) {
		c := a.counter(m.t, ownership.Conserved)
		a.mustTake(m.t, c, 30)
		m.split.Store(true)
		time.Sleep(failover)
		b.wantLeft(m.t, c, 20) // of its escrow of 50
	})
}

func TestDurableCallWaitsForTheReplicasDisk(t *testing.T) {
	inPair(t, func(m *mesh, a, b *meshNode) {
		c := b.counter(m.t, ownership.Durable)
		b.mustTake(m.t, c, 60)
		if used := a.disk.used(c.id()); used != 60 {
			m.t.Errorf("the replica's disk has %d units, want 60", used)
		}
		a.disk.stalled.Store(true)
		if _, err := b.take(c, 1); !errors.Is(err, cluster.ErrNotKept) {
			m.t.Errorf("with the replica's disk stalled: %v, want ErrNotKept", err)
		}
	})
}

func TestFailoverKeepsADurableCall(t *testing.T) {
	inPair(t, func(m *mesh, a, b *meshNode) {
		c := b.counter(m.t, ownership.Durable)
		b.mustTake(m.t, c, 60)
		m.split.Store(true)
		time.Sleep(failover)
		a.wantLeft(m.t, c, 40)
	})
}

// Calls go on until the owner redirects them, so some are too late for the background flush.
func TestHandoffIsExact(t *testing.T) {
	inPair(t, func(m *mesh, a, b *meshNode) {
		c := b.counter(m.t, ownership.Available)
		drained := make(chan error, 1)
		var admitted int64
		m.watch(func(from *meshNode, message *ownership.Message) {
			if transfer, is := message.Body.(ownership.Transfer); is && transfer.Partition == c.partition() {
				if _, err := from.take(c, 1); !cluster.IsElsewhere(err) {
					m.t.Errorf("a call after the transfer has left: %v, want a redirect", err)
				}
			}
		})
		go func() { drained <- b.Drain(m.t.Context()) }()
		for ; admitted < 99; time.Sleep(diskDelay) {
			if ok, _ := b.take(c, 1); !ok {
				break
			}
			admitted++
		}
		if err := <-drained; err != nil {
			m.t.Fatal(err)
		}
		a.wantLeft(m.t, c, 100-admitted)
	})
}

// The fast path ends with the lease, although the partition stays open in the table.
func TestNoDecisionWithoutALease(t *testing.T) {
	inPair(t, func(m *mesh, _, b *meshNode) {
		c := b.counter(m.t, ownership.Available)
		b.mustTake(m.t, c, 60)
		m.split.Store(true)
		time.Sleep(failover)
		call, left := c.call(1)
		if _, err := b.owner.Do(call, left); err != nil || left[0].Source != limiter.SourceShare {
			m.t.Errorf("got %+v and %v, want a share's decision", left[0], err)
		}
		call.Unpooled = true
		if _, err := b.owner.Do(call, left); !cluster.IsElsewhere(err) {
			m.t.Errorf("got %v, want a redirect", err)
		}
		call, left = c.call(0)
		call.Op = limiter.Peek
		call.Purpose = limiter.ForEstimate
		if _, err := b.owner.Do(call, left); err != nil || left[0].Remaining != 40 {
			m.t.Errorf("the estimate is %d, want 40: %v", left[0].Remaining, err)
		}
	})
}

func TestAckWaitsForTheDisk(t *testing.T) {
	t.Parallel()
	inMesh(t, []string{"a"}, func(m *mesh) {
		a := m.nodes["a"]
		c := a.counter(m.t, ownership.Durable)
		a.mustTake(m.t, c, 60)
		var acks atomic.Int64
		b := m.add("b")
		m.watch(func(from *meshNode, message *ownership.Message) {
			if from == b && message.Body == (ownership.Ack{Partition: c.partition()}) {
				acks.Add(1)
			}
		})
		b.disk.stalled.Store(true)
		m.connect()
		if acks.Load() > 0 {
			m.t.Error("the snapshot was acknowledged while the disk was stalled")
		}
		b.disk.stalled.Store(false)
		time.Sleep(time.Second)
		if acks.Load() == 0 || b.disk.used(c.id()) != 60 {
			m.t.Errorf("afterwards: %d acknowledgements and %d units on disk", acks.Load(), b.disk.used(c.id()))
		}
	})
}

func TestVoteIsSavedBeforeItIsSent(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	inMesh(t, []string{"a", "b", "c"}, func(m *mesh) { // of two, a would need no other vote
		var votes atomic.Int64
		m.watch(func(from *meshNode, message *ownership.Message) {
			accepted, is := message.Body.(ownership.Accepted)
			if !is {
				return
			}
			votes.Add(1)
			if s := from.disk.stored().State; s.Config.Version == message.Version && s.Vote.Accepted != accepted.Ballot {
				m.t.Errorf("sent %+v with %+v on disk", accepted, s.Vote)
			}
		})
		m.add("d")
		m.connect()
		if votes.Load() == 0 {
			m.t.Error("no vote was sent")
		}
	})
}

func TestDurableCallNeedsTheLease(t *testing.T) {
	inPair(t, func(m *mesh, _, b *meshNode) {
		m.split.Store(true)
		time.Sleep(failover)
		if _, err := b.owner.Do(b.counter(m.t, ownership.Durable).call(1)); err == nil {
			m.t.Error("a take was decided without a lease")
		}
	})
}

func TestDurableCallsDoNotTakeTheDriversLock(t *testing.T) {
	inPair(t, func(m *mesh, _, b *meshNode) {
		call, results := b.counter(m.t, ownership.Durable).call(52)
		b.mu.Lock()
		kept, err := b.owner.Do(call, results)
		b.mu.Unlock()
		testkit.Must(m.t, err)
		if err := kept(defaultDeadline); err != nil || results[0].Remaining != 48 {
			m.t.Errorf("%d units remain, want 48 (%v)", results[0].Remaining, err)
		}
	})
}

func TestWaitingCallOutlastsItsReplica(t *testing.T) {
	inPair(t, func(m *mesh, a, _ *meshNode) {
		c := a.counter(m.t, ownership.Durable)
		m.split.Store(true)
		kept, err := a.owner.Do(c.call(30))
		testkit.Must(m.t, err)
		testkit.Must(m.t, kept(failover))
		a.wantLeft(m.t, c, 70)
	})
}
