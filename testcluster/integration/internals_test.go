package integration

import (
	"context"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/node/testhook"
	"github.com/murmurate/murmurate/limiter"
)

// kill ends the node's listeners and sessions at once, without a word to the
// others.
func kill(n *murmurate.Node) {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	testhook.Of(n).Members.Close()
	_ = testhook.Of(n).Peers.Close(ctx)
}

// doAll has calls decided all or nothing. The failure mode denies.
func doAll(ctx context.Context, n *murmurate.Node, calls ...limiter.Call) []cluster.Ask {
	asks := make([]cluster.Ask, len(calls))
	for i := range calls {
		asks[i] = cluster.Ask{Call: &calls[i], Results: make([]limiter.Result, len(calls[i].Charges))}
	}
	testhook.Of(n).Router.DoAll(ctx, asks, func(i int) { clear(asks[i].Results) })
	return asks
}

// rules reports whether the node decides for a partition by the whole limit.
func rules(n *murmurate.Node, partition int) bool { return testhook.Of(n).Custody.Rules(partition) }

// ownerOf is the subject of a key, and the node that owns it.
func ownerOf(n *murmurate.Node, namespace, key string) (limiter.Subject, string) {
	s := testhook.Of(n).Identity.Subject(namespace, key)
	return s, testhook.Of(n).Members.View().OwnerID(s)
}

// sayOverride sets an override whose value another version has written.
func sayOverride(n *murmurate.Node, policyName, key, value string) error {
	_, err := testhook.Of(n).Overrides.Set(testhook.Of(n).Identity.Subject(policyName, key), []byte(value), 0)
	return err
}

// syncsOf is how often the durable counters have waited for the disk.
func syncsOf(n *murmurate.Node) int64 { return testhook.Of(n).Counters.Stats().Syncs }
