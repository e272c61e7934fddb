package replication

import (
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/cluster/share"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/internal/testkit/clustertest"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/ring"
)

// Of calls that come at one time for a key that is owed, none finds the counters without the debt.
func TestNoCallOvertakesADebt(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	clock := cluster.NewClock()
	alone := clustertest.View(t, nil, "a")
	share := share.NewShare(limiter.NewNodeTable(limiter.TableOptions{}), clock, func() *cluster.View { return alone })
	owner := NewOwner(OwnerOptions{Table: limiter.NewNodeTable(limiter.TableOptions{Partitions: ring.Partitions}), Clock: clock, Share: share})
	once := &limiter.Limit{Algorithm: limiter.FixedWindow, Align: limiter.AlignFirst, Count: 1, Period: time.Hour}
	var admitted atomic.Int64
	for key := range uint64(20_000) {
		call := limiter.Call{Subject: limiter.Subject{Hi: key, Lo: key}, Charges: []limiter.Charge{{Limit: once, Tag: once.Tag(), Cost: 1}}}
		spent := make([]limiter.Result, 1)
		if err := share.Do(&call, spent, false); err != nil || !spent[0].Allowed {
			t.Fatalf("the share: %v, %+v", err, spent)
		}
		var asking sync.WaitGroup
		for range 4 {
			asking.Go(func() {
				results := make([]limiter.Result, 1)
				if _, err := owner.Do(&call, results); err != nil || results[0].Allowed {
					admitted.Add(1)
				}
			})
		}
		asking.Wait()
	}
	if n := admitted.Load(); n > 0 {
		t.Errorf("%d calls were not denied", n)
	}
}
