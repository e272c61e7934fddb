package integration

import (
	"context"

	"github.com/murmurate/murmurate/cluster/route"
	"github.com/murmurate/murmurate/internal/node"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/limiter"
)

// kill ends the node's listeners and sessions at once, without a word to the
// others.
func kill(n *murmurate.Node) {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	(*node.Node)(n).Parts().Members.Close()
	_ = (*node.Node)(n).Parts().Peers.Close(ctx)
}

// doAll has calls decided all or nothing. The failure mode denies.
func doAll(ctx context.Context, n *murmurate.Node, calls ...limiter.Call) []route.Ask {
	asks := make([]route.Ask, len(calls))
	for i := range calls {
		asks[i] = route.Ask{Call: &calls[i], Results: make([]limiter.Result, len(calls[i].Charges))}
	}
	(*node.Node)(n).Parts().Router.DoAll(ctx, asks, func(i int) { clear(asks[i].Results) })
	return asks
}

// rules reports whether the node decides for a partition by the whole limit.
func rules(n *murmurate.Node, partition int) bool {
	return (*node.Node)(n).Parts().Driver.Rules(partition)
}

// ownerOf is the subject of a key, and the node that owns it.
func ownerOf(n *murmurate.Node, namespace, key string) (limiter.Subject, string) {
	s := (*node.Node)(n).Parts().Identity.Subject(namespace, key)
	return s, (*node.Node)(n).Parts().Members.View().OwnerID(s)
}

// sayOverride sets an override whose value another version has written.
func sayOverride(n *murmurate.Node, policyName, key, value string) error {
	_, err := (*node.Node)(n).Parts().Overrides.Set((*node.Node)(n).Parts().Identity.Subject(policyName, key), []byte(value), 0)
	return err
}

// syncsOf is how often the durable counters have waited for the disk.
func syncsOf(n *murmurate.Node) int64 { return (*node.Node)(n).Parts().Entries.Syncs() }
