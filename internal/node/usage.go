package node

import (
	"context"

	"github.com/murmurate/murmurate/internal/node/decide"
	"github.com/murmurate/murmurate/internal/node/usage"
	"github.com/murmurate/murmurate/policy"
)

func (n *Node) startUsage() {
	n.usage = usage.Start(usage.Node{
		Name: n.options.Name, Identity: n.identity, Clock: n.clock, Policies: n.Policies, Overrides: n.index, Calls: n.calls,
		Owner: n.owner, Ledger: n.ledger, Share: n.durableShare, Directory: n.data.Entries(), Deadline: n.options.Deadline,
		MayMissCluster: n.mayMissCluster,
	})
}

// ListUsage returns a page of the usage in the whole cluster.
func (n *Node) ListUsage(ctx context.Context, q policy.UsageQuery) (policy.UsagePage, error) {
	if err := n.speaksForCluster(); err != nil {
		return policy.UsagePage{}, err
	}
	return n.usage.List(ctx, q)
}

// Adjust changes a key's usage without a check.
func (n *Node) Adjust(ctx context.Context, a *policy.Adjustment) (policy.Decision, error) {
	if a.Subtracts() && n.isolated() && n.mayMissCluster() {
		// The subtraction would stop at this node's own usage, and its ID would be spent.
		return policy.Decision{}, errNotJoined
	}
	return n.engine.Adjust(ctx, a)
}

// Erase resets a key, and deletes its text and its closed periods.
func (n *Node) Erase(ctx context.Context, t *policy.Target) (found bool, err error) {
	if err := n.speaksForCluster(); err != nil {
		return false, err
	}
	counters, err := n.engine.ResetTarget(ctx, t) // the ledger has neither ordinary limits nor cooldowns
	if err != nil {
		return false, err
	}
	found, err = n.usage.Erase(ctx, t)
	return found || !counters.NotFound, err
}

// speaksForCluster returns an error if this node could take its own counts for those of the whole cluster.
func (n *Node) speaksForCluster() error {
	switch {
	case n.stopped.Load():
		return decide.ErrClosed
	case n.isolated():
		return errNotJoined
	}
	return nil
}
