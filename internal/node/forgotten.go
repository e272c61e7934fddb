package node

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/murmurate/murmurate/limiter"
)

// unknownPolicy stands for a policy that this node does not have, or that an earlier release has not recorded.
const unknownPolicy = "unknown"

// group identifies a policy, an inline limit or an Envoy rule in a table.
type group struct {
	origin limiter.Origin
	id     uint32
}

// forgotten returns how many counters the node has forgotten in each group that has lost any.
// Replicas do not count, because they follow their owner.
func (t *tables) forgotten() map[group]uint64 {
	counts := make(map[group]uint64)
	for _, g := range append(t.Owned.Groups(), t.Shares.Groups()...) {
		if g.Forgotten > 0 {
			counts[group{g.Origin, g.Group}] += g.Forgotten
		}
	}
	return counts
}

// Forgotten implements murmurate.Node.Forgotten.
func (n *Node) Forgotten() map[string]uint64 {
	counts := map[string]uint64{unknownPolicy: 0}
	for _, name := range n.Policies().Names() {
		counts[name] = 0 // Prometheus sees no increase in the first value of a series
	}
	for g, count := range n.tables.forgotten() {
		if g.origin == limiter.OriginPolicy {
			counts[n.policyOf(g.id)] += count
		}
	}
	for _, o := range [...]limiter.Origin{limiter.OriginInline, limiter.OriginEnvoy} {
		counts[o.String()] += n.tables.Owned.Forgotten(o) + n.tables.Shares.Forgotten(o)
	}
	return counts
}

// policyOf returns the name of the policy that has the given group.
func (n *Node) policyOf(id uint32) string {
	for _, name := range n.Policies().Names() {
		if limiter.Group(name) == id {
			return name
		}
	}
	return unknownPolicy
}

const (
	// floodLogInterval is the least time between two reports of forgotten counters.
	floodLogInterval = 10 * time.Second
	// maxFloodLines bounds a report, because callers can invent inline limits.
	maxFloodLines = 5
)

// floodLog logs which groups a full node forgets counters of. Only the sweeper uses it.
type floodLog struct {
	node *Node
	// seen is what the node had forgotten at seenAt.
	seen   map[group]uint64
	seenAt time.Time
}

// report logs the groups that have lost the most counters since the last report, if one is due.
func (l *floodLog) report() {
	if time.Since(l.seenAt) < floodLogInterval {
		return
	}
	counts := l.node.tables.forgotten()
	lost := make(map[group]uint64)
	for g, count := range counts {
		if count >= l.seen[g] { // otherwise the table has dropped the group, and counts from zero
			count -= l.seen[g]
		}
		if count > 0 {
			lost[g] = count
		}
	}
	l.seen = counts
	l.seenAt = time.Now()

	const message = "the table is full, so the node forgets the least used counters of the policy that has the most; " +
		"stop the flood of keys, or raise limiter.max_keys"
	groups := slices.SortedFunc(maps.Keys(lost), func(a, b group) int { return cmp.Compare(lost[b], lost[a]) })
	for _, g := range groups[:min(len(groups), maxFloodLines)] {
		l.node.options.Logger.With(l.namesOf(g)...).Warn(message, "forgotten", lost[g], "max_keys", l.node.tables.MaxKeys)
	}
}

// namesOf returns the log attributes that name g.
func (l *floodLog) namesOf(g group) []any {
	if g.origin == limiter.OriginPolicy {
		return []any{"policy", l.node.policyOf(g.id)}
	}
	if label, limit, found := l.node.engine.GroupName(g.id); found {
		return []any{"policy", label, "limit", limit}
	}
	return []any{"policy", g.origin.String()}
}
