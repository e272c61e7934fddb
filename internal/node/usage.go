package node

import (
	"context"
	"slices"

	"github.com/murmurate/murmurate/internal/node/decide"
	"github.com/murmurate/murmurate/internal/node/denials"
	"github.com/murmurate/murmurate/internal/node/usage"
	"github.com/murmurate/murmurate/policy"
)

func (n *Node) startUsage() {
	n.usage = usage.Start(usage.Node{
		Name: n.options.Name, Identity: n.identity, Clock: n.clock, Policies: n.known.Latest, Overrides: n.index, Calls: n.calls,
		Owner: n.owner, Ledger: n.ledger, Share: n.durableShare, Directory: n.data.Entries(), Deadline: n.options.Deadline,
		MayMissCluster: n.mayMissCluster,
	})
}

// ListUsage returns a page of the usage in the whole cluster.
func (n *Node) ListUsage(ctx context.Context, q policy.UsageQuery) (policy.UsagePage, error) {
	if err := n.speaksForCluster(); err != nil {
		return policy.UsagePage{}, err
	}
	if _, err := n.setWithConfigured(ctx, q.Policy); err != nil {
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
	if err := n.lacksPolicy(ctx, a.Target.Policy); err != nil {
		return policy.Decision{}, err
	}
	return n.engine.Adjust(ctx, a)
}

// Erase resets a key, and deletes its text, its closed periods and its denials.
func (n *Node) Erase(ctx context.Context, t *policy.Target) (found bool, err error) {
	if err := n.speaksForCluster(); err != nil {
		return false, err
	}
	key, err := n.keyInNamedPolicy(ctx, *t)
	if err != nil {
		return false, err
	}
	if key.unlisted && n.eraseDenials(ctx, &key) {
		return true, nil // the reset would reject the name
	}

	// This comes first, because the erasure of the usage also has the nodes rewrite their files.
	hadKey, err := n.eraseOverrideKeys(t)
	if err != nil {
		return false, err
	}

	hadCounters := n.engine.MayHaveCounters(ctx, t)
	_, err = n.engine.ResetEverything(ctx, t) // the ledger has neither ordinary limits nor cooldowns
	if err != nil {
		return false, err
	}
	if !policy.IsInline(t.Policy) { // an inline limit is never durable
		found, err = n.usage.Erase(ctx, t)
	}
	wasDenied := n.eraseDenials(ctx, &key)
	return found || wasDenied || hadCounters || hadKey, err
}

// eraseDenials reports whether the key had any. A member that does not answer is no error: if it is
// down, its history is gone, and otherwise that expires in a day.
func (n *Node) eraseDenials(ctx context.Context, key *policyKey) (found bool) {
	erased := denials.Erase(ctx, n.calls, key.spellings)
	for _, m := range erased.Missing {
		n.options.Logger.Info("a member has not confirmed that it erased a key's denials", "member", m.Member, "reason", m.Reason)
	}
	return slices.ContainsFunc(key.spellings, erased.Has)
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
