package node

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/config/diff"
	"github.com/murmurate/murmurate/internal/node/guard"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

type settingsKey struct{}

// WithSettings gives the node that starts with ctx the settings of its configuration file. Some of them
// decide which key a client gets. The public options have no field for them, because a Go program has none.
func WithSettings(ctx context.Context, settings []diff.Setting) context.Context {
	return context.WithValue(ctx, settingsKey{}, settings)
}

// proposal returns the proposal to run set with the node's present settings.
func (n *Node) proposal(set *policy.Set) diff.Proposal {
	return diff.Propose(guard.Counters(set), n.settings, n.settings)
}

// openGuard returns an error if the node's directory shows that it must not run its policies.
func (n *Node) openGuard() (err error) {
	o := guard.Options{
		Data: n.data, Ledger: n.ledger, Calls: n.calls, Logger: n.options.Logger,
		HasDisk: n.options.DataDir != "", HasSeeds: !n.options.Alone && len(n.options.Join) > 0,
		Owners: n.otherOwners, Clients: n.clientsByPolicies, Isolated: n.isolated, PoliciesOf: n.known.Of, Suspend: n.suspend,
		PoliciesDiffer: func() bool { return len(n.otherDigests()) > 0 },
		Scope:          func(name string) limiter.CounterScope { return n.index.Scope(name) }, // the index does not exist yet
	}
	n.guard, err = guard.Open(o, guard.Counters(n.Policies()), n.settings)
	if err != nil {
		return err
	}
	if err := n.guard.CheckStart(n.proposal(n.Policies())); err != nil {
		return fmt.Errorf("data directory %s: %w", n.options.DataDir, err)
	}
	return nil
}

// suspend makes the node refuse all checks and report that it is not ready, or ends that.
func (n *Node) suspend(suspended bool) {
	n.suspended.Store(suspended)
	if suspended || !n.closes.Load() {
		n.stopped.Store(suspended)
	}
}

// watchForFailure passes to Failed what keeps the node from staying in its cluster.
func (n *Node) watchForFailure() {
	if n.members == nil {
		return
	}
	n.failed = make(chan error, 2) // one for each cause
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() {
		select {
		case err := <-n.members.Failed():
			n.failed <- err
		case <-ctx.Done():
		}
	})
	running.Go(func() {
		if err := n.guard.Watch(ctx); err != nil {
			n.suspend(true) // a program that ignores Failed must not count from zero either
			n.options.Logger.Error("this node cannot stay in the cluster", "error", err)
			n.failed <- err
		}
	})
	n.onClose("guard", func(context.Context) error {
		cancel()
		running.Wait()
		return nil
	})
}

// Verdict returns the losses that the node would find if it reloaded next. running are its settings.
func (n *Node) Verdict(ctx context.Context, running []diff.Setting, next *diff.Outline) []diff.Loss {
	return n.guard.Review(ctx, next.Proposal(running)).Losses
}

// otherOwners returns the names of the other members that may have durable counts.
func (n *Node) otherOwners() (names []string) {
	for _, m := range n.Members() {
		isGone := m.State == cluster.StateLeft || m.State == cluster.StateEvicted
		if m.Role != cluster.RoleClient && !isGone && m.ID != n.Name() {
			names = append(names, m.ID)
		}
	}
	return names
}

// clientsByPolicies returns one other member in the client role for each digest that those announce.
func (n *Node) clientsByPolicies() []string {
	digests := n.policyDigests()
	clients := make(map[uint64]string)
	for _, m := range n.Members() {
		if digest, hasPolicies := digests[m.ID]; hasPolicies && m.Role == cluster.RoleClient && m.ID != n.Name() {
			clients[digest] = m.ID
		}
	}
	return slices.Collect(maps.Values(clients))
}
