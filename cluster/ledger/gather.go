package ledger

import (
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/base/sched"
)

const (
	// busyBatch is the number of entries from which a batch shows that several callers are active.
	busyBatch = 8
	// maxGatherRounds bounds the wait of a batch's first call.
	maxGatherRounds = 4
	// maxGatherTime ends the rounds early on an overloaded node, where each takes far longer than a sync.
	maxGatherTime = 5 * time.Millisecond
)

// gatherer lets the requests that have arrived join the next commit, because a sync costs much more
// than a call. It uses no timer, so a lone call waits for nothing.
type gatherer struct {
	system     cluster.System
	hasSockets bool
	poller     *sched.Poller // nil until the node is first busy
	// lastBatch is the number of entries in the previous commit.
	lastBatch int
}

// gather returns when the batch, whose size is given by size, has stopped growing.
func (g *gatherer) gather(size func() int) {
	began := g.system.Now().Mono
	g.system.Yield()
	if g.lastBatch < busyBatch || !g.hasSockets {
		return
	}
	if g.poller == nil {
		g.poller = new(sched.NewPoller())
	}
	for range maxGatherRounds {
		if time.Duration(g.system.Now().Mono-began) >= maxGatherTime {
			return
		}
		before := size()
		g.poller.Wait()
		g.system.Yield()
		if size() == before {
			return
		}
	}
}

func (g *gatherer) close() {
	if g.poller != nil {
		g.poller.Close()
	}
}
