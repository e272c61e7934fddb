package driver

import (
	"sync"
	"testing"
	"time"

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
