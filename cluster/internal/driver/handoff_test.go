package driver

import (
	"bytes"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/murmurate/murmurate/cluster/internal/clustertest"
	"github.com/murmurate/murmurate/cluster/internal/ownership"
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
			busyUntil[to], longest = time.Now().Add(wait), max(longest, wait)
			return wait
		}))
		joined := []*meshNode{m.add("c"), m.add("d")}
		m.connect()
		time.Sleep(10 * time.Second)

		mu.Lock()
		defer mu.Unlock()
		if longest > 150*time.Millisecond {
			t.Errorf("a parcel waited for %v, want at most half a lease", longest)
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

// A snapshot beyond the transport's limit for a parcel, and beyond that of a stream's queue,
// arrives whole.
func TestLargeSnapshotTravelsInPieces(t *testing.T) {
	inPair(t, func(m *mesh, a, b *meshNode) {
		state := make([]byte, maxQueuedBytes+windowBytes)
		_, _ = rand.NewChaCha8([32]byte{}).Read(state)
		var in inbox
		var joined item
		b.update(func() {
			s := b.streamTo(a.self)
			b.enqueue(s, &messageItem{Message: ownership.Message{Body: ownership.Snapshot{}}, Attached: &payload{State: state}})
			if b.breakIfFull(s); len(s.queue) == 0 {
				m.t.Fatal("the stream broke")
			}
			for _, p := range s.queue {
				if len(p.items) > 3*parcelBytes {
					m.t.Fatalf("a parcel has %d bytes", len(p.items))
				}
				for it := range decodeItems(p.items) {
					if piece, is := it.(*pieceItem); is {
						joined, _ = in.join(piece)
					}
				}
			}
		})
		if got, is := joined.(*messageItem); !is || !bytes.Equal(got.Attached.State, state) {
			m.t.Error("the pieces do not make up the snapshot")
		}
	})
}

func TestHandoffOfALargePartition(t *testing.T) {
	t.Parallel()
	inMesh(t, []string{"a"}, func(m *mesh) {
		a, b := m.nodes["a"], m.add("b")
		counters := a.fill(m.t, counter{clustertest.SubjectOf(m.t, clustertest.View(m.t, nil, "a", "b"), "b"), ownership.Durable}, 6000)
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
