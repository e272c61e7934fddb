package redis

import (
	"context"
	"sync"
	"time"

	"github.com/murmurate/murmurate/server/redis/lua"
)

// findWithin bounds the wait for an owner that has hung, but is not yet known to be down.
const findWithin = 250 * time.Millisecond

// Find is [scriptCache.Get] for EVALSHA and SCRIPT EXISTS. It marks the script as in use. If this node
// lacks it, Find asks the other owners, unless many searches have just failed.
func (c *scriptCache) Find(ctx context.Context, sha string) *lua.Script {
	s := c.lookUp(c.bySHA, sha).use(inUse)
	calls := c.calls.Load()
	if s != nil || calls == nil || len(sha) != shaBytes || c.searches.spent() {
		return s
	}
	began := time.Now()
	owners := calls.Owners()
	request := []byte(sha)
	lists := make(chan []byte, len(owners))
	search, cancel := context.WithCancel(ctx)
	defer cancel()
	for _, owner := range owners {
		go func() {
			list, _ := calls.Call(search, owner, findService, request, findWithin) // an error counts as a miss
			lists <- list
		}()
	}
	for range owners {
		c.keepList(<-lists)
		if s := c.Get(sha); s != nil {
			return s
		}
	}
	c.searches.charge(time.Since(began))
	return nil
}

func (c *scriptCache) serveFind(_ context.Context, _ string, sha []byte) (list []byte, _ error) {
	if s := c.lookUp(c.bySHA, string(sha)).use(inUse); s != nil {
		list = appendSource(nil, s)
	}
	return list, nil
}

const (
	// A failed search costs costFactor times its duration, and at least minCost. So they take at
	// most a tenth of a connection's time, and a node makes about 200 a second.
	costFactor, minCost = 10, 5 * time.Millisecond
	// maxDebt is the debt at which searches stop. It allows for one that times out.
	maxDebt = 3 * time.Second
)

// searchBudget limits the searches that find nothing. Their cost is a debt that drains in real time.
type searchBudget struct {
	mu     sync.Mutex
	repaid time.Time
}

func (b *searchBudget) spent() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return time.Until(b.repaid) > maxDebt
}

func (b *searchBudget) charge(took time.Duration) {
	b.mu.Lock()
	defer b.mu.Unlock()
	debt := min(max(time.Until(b.repaid), 0), maxDebt) // parallel searches must not block later ones for long
	b.repaid = time.Now().Add(debt + max(costFactor*took, minCost))
}
