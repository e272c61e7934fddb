package node

import (
	"maps"
	"slices"

	"github.com/murmurate/murmurate/cluster/ledger"
	"github.com/murmurate/murmurate/limiter"
)

// enterCluster implements replication.Options.Enter. A reset clears only what its own cluster has counted.
// So a node that joins another cluster gives up its resets, and counts on under those of that cluster.
func (n *Node) enterCluster(cluster uint64, continues bool) {
	own := n.index.Resets()
	before := n.index.Generations()
	withdrawn := n.overrides.Enter(cluster, continues)
	after := n.index.Generations()
	if !continues {
		n.ledger.Step(func(m *ledger.Machine, now limiter.Instant) { m.ReplaceResets(now, before, after) })
	}
	if !withdrawn {
		return
	}

	inForce := n.index.Resets()
	for _, name := range slices.Sorted(maps.Keys(own)) {
		if own[name].Compare(inForce[name]) > 0 {
			n.options.Logger.Warn("this node has joined another cluster, where its earlier `reset --all` does not apply; "+
				"to clear that cluster's counts too, run the command again", "policy", name)
		}
	}
	if err := n.overrides.Flush(); err != nil {
		n.options.Logger.Error("cannot delete the resets of this node's former cluster from its data directory; retrying", "error", err)
	}
}
