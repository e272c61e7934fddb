package membership

import (
	"fmt"
	"runtime"
	"sync"
	"testing"

	"github.com/murmurate/murmurate/cluster"
)

func TestSessionsDoNotWaitForARingThatIsBeingBuilt(t *testing.T) {
	inBubble(t, func(c *testCluster) {
		n := c.start("n1", 1, nil)
		n.mu.Lock()
		defer n.mu.Unlock()
		if err := n.Merge(n.State()); err != nil {
			c.t.Error(err)
		}
	})
}

func (q *entryQueue) size() int {
	q.mu.Lock()
	defer q.mu.Unlock()
	return len(q.entries)
}

func TestWaitingMergesShareOneRing(t *testing.T) {
	const joiners = 8
	inBubble(t, func(c *testCluster) {
		n := c.start("n1", 1, nil, func(o *Options) {
			o.Follow = func(v *cluster.View) {
				if owners := len(v.Ring.Members()); owners > 1 && owners <= joiners {
					c.t.Errorf("a ring of %d owners was built", owners)
				}
			}
		})
		var merging sync.WaitGroup
		n.mu.Lock()
		for i := range joiners {
			state := encodePlacement(1, []wireEntry{{id: fmt.Sprint("new", i), entry: entry{1, cluster.StateActive}}})
			merging.Go(func() {
				if err := n.Merge(state); err != nil {
					c.t.Error(err)
				}
			})
		}
		for n.waiting.size() < joiners {
			runtime.Gosched()
		}
		n.mu.Unlock()
		merging.Wait()
		if owners := len(n.View().Ring.Members()); owners != 1+joiners {
			c.t.Errorf("the ring has %d owners, want %d", owners, 1+joiners)
		}
	})
}
