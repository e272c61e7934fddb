package replication

import (
	"bytes"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/murmurate/murmurate/cluster/ownership"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/internal/testkit/clustertest"
	"github.com/murmurate/murmurate/internal/timing"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/ring"
)

// While two nodes join on a host so busy that a message takes 0.3 ms to handle, no node
// falls far enough behind to endanger a lease.
func TestHandoffIsPacedByTheReceiver(t *testing.T) {
	inPair(t, func(m *mesh, _, _ *meshNode) {
		var mu sync.Mutex
		var longest time.Duration
		busyUntil := make(map[*meshNode]time.Time)
		m.handling.Store(new(func(to *meshNode, items int) time.Duration {
			mu.Lock()
			defer mu.Unlock()
			wait := max(time.Until(busyUntil[to]), 0) + time.Duration(items)*300*time.Microsecond
			busyUntil[to] = time.Now().Add(wait)
			longest = max(longest, wait)
			return wait
		}))
		joined := []*meshNode{m.add("c"), m.add("d")}
		m.connect()
		time.Sleep(10 * time.Second)

		mu.Lock()
		defer mu.Unlock()
		if longest > 150*time.Millisecond {
			t.Errorf("a message waited for %v, want at most half a lease", longest)
		}
		for _, n := range joined {
			owned := 0
			for p := range ring.Partitions {
				if n.published.Load().Role(ownership.Primary, p) == ownership.Owner {
					owned++
				}
			}
			if owned < ring.Partitions/5 {
				t.Errorf("a new node owns %d of %d partitions, want about a quarter", owned, ring.Partitions)
			}
		}
	})
}

// A snapshot beyond the transport's limit for a transport message, and beyond that of a stream's queue,
// arrives whole.
func TestLargeSnapshotTravelsInPieces(t *testing.T) {
	inPair(t, func(m *mesh, a, b *meshNode) {
		state := make([]byte, maxQueuedBytes+windowBytes)
		_, _ = rand.NewChaCha8([32]byte{}).Read(state)
		var in inbox
		var joined item
		b.update(func() {
			s := b.streams.toLocked(a.self)
			b.streams.enqueueLocked(s, &ownershipItem{Message: ownership.Message{Body: ownership.Snapshot{}}, Attached: &payload{State: state}})
			b.streams.breakFullLocked()
			if len(s.queue) == 0 {
				m.t.Fatal("the stream broke")
			}
			for _, p := range s.queue {
				if len(p.items) > 3*fullMessageBytes {
					m.t.Fatalf("a message has %d bytes", len(p.items))
				}
				for it := range decodeItems(p.items) {
					if piece, is := it.(*pieceItem); is {
						joined, _ = in.join(piece)
					}
				}
			}
		})
		if got, is := joined.(*ownershipItem); !is || !bytes.Equal(got.Attached.State, state) {
			m.t.Error("the pieces do not make up the snapshot")
		}
	})
}

func TestHandoffOfALargePartition(t *testing.T) {
	t.Parallel()
	inMesh(t, []string{"a"}, func(m *mesh) {
		a := m.nodes["a"]
		b := m.add("b")
		counters := a.fill(m.t, counter{clustertest.SubjectOf(m.t, clustertest.View(m.t, nil, "a", "b"), "b"), ownership.Durable}, 9000)
		var pieces atomic.Int64
		m.tap.Store(new(func(_ *meshNode, it item) {
			if _, is := it.(*pieceItem); is {
				pieces.Add(1)
			}
		}))
		m.connect()
		time.Sleep(10 * time.Second)
		if pieces.Load() == 0 {
			m.t.Error("the partition did not travel in pieces")
		}
		b.wantUsed(m.t, counters, 1)
	})
}

// A node works on each partition that it is handed, so large ones must come a few at a time.
func TestLargePartitionsAreTransferredInSmallBatches(t *testing.T) {
	testkit.FullOnly(t)
	inPair(t, func(m *mesh, a, b *meshNode) {
		const perPartition = 250
		now := b.o.Clock.Now()
		for i, filled := uint64(0), 0; filled < perPartition*ring.Partitions/2; i++ {
			if c := (counter{subject: limiter.Subject{Hi: i, Lo: i * 0x9e3779b97f4a7c15}}); b.owner.Has(c.subject) {
				_, _ = b.o.Table.Raise(now, c.id(), limiter.Window{Used: 1, End: now.Wall + int64(time.Hour)})
				filled++
			}
		}
		time.Sleep(time.Second)
		var mu sync.Mutex
		transfers := make(map[time.Time]int)
		m.watch(func(_ *meshNode, message *ownership.Message) {
			mu.Lock()
			defer mu.Unlock()
			if _, is := message.Body.(ownership.Transfer); is {
				transfers[time.Now()]++
			}
		})
		if err := b.Drain(m.t.Context()); err != nil {
			m.t.Fatal(err)
		}
		mu.Lock()
		defer mu.Unlock()
		if most := slices.Max(slices.Collect(maps.Values(transfers))); most*perPartition > fullScale.BatchCounters*5/4 || a.o.Table.Len() == 0 {
			m.t.Errorf("%d partitions of %d counters were transferred at once; %d counters have arrived", most, perPartition, a.o.Table.Len())
		}
	})
}

// slowDown makes a node need a millisecond for an item, one after the other.
func (m *mesh) slowDown(n *meshNode) {
	var mu sync.Mutex
	var busyUntil time.Time
	m.handling.Store(new(func(to *meshNode, items int) time.Duration {
		if to != n {
			return 0
		}
		mu.Lock()
		defer mu.Unlock()
		wait := max(time.Until(busyUntil), 0) + time.Duration(items)*time.Millisecond
		busyUntil = time.Now().Add(wait)
		return wait
	}))
}

func TestHandoffToASlowPeerLeavesTimeForCalls(t *testing.T) {
	inPair(t, func(m *mesh, a, b *meshNode) {
		c := a.counter(m.t, ownership.Durable)
		for c.partition() < ring.Partitions*9/10 || !a.owner.Has(c.subject) { // b is its replica almost to the end
			c.subject.Lo++
		}
		m.slowDown(b)
		drained := make(chan error, 1)
		go func() { drained <- b.Drain(m.t.Context()) }()

		var quick, slow int
		for end := time.Now().Add(time.Second); time.Now().Before(end); time.Sleep(time.Millisecond) {
			c.subject.Hi++
			began := time.Now()
			kept, err := a.owner.Do(c.call(1))
			if kept != nil {
				err = kept(timing.Deadline)
			}
			testkit.Must(m.t, err)
			if time.Since(began) < slowBatch {
				quick++
			} else {
				slow++
			}
		}
		testkit.Must(m.t, <-drained)
		if slow == 0 || quick <= slow {
			m.t.Errorf("%d calls have waited for a batch and %d have not; want some, but fewer than half", slow, quick)
		}
	})
}

func TestRestsDelayAHandoffByABoundedTime(t *testing.T) {
	const batches, took = 50, 100 * time.Millisecond
	h := handoff{callsUntil: ownership.Never}
	var now ownership.Time
	for range batches {
		h.lastBatch = &streamMessage{queued: now}
		h.restIfSlow(h.lastBatch, now+took, 0)
		now = max(now+took, h.restUntil)
	}
	if rested := now - batches*took; rested < time.Second || rested > time.Second+now/10+took {
		t.Errorf("rests took %v of %v, want a second and a tenth", rested, now)
	}
}
