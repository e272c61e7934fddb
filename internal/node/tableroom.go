package node

import (
	"fmt"
	"reflect"
	"strings"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// ReserveFor keeps half of each table for the policies of set, unless that has only the built-in
// one. So a node that serves only Redis or Envoy can use its whole table.
func (t *tables) ReserveFor(set *policy.Set) {
	builtIn, _ := policy.NewSet() // it has nothing to refuse
	configured := len(set.Policies()) > 0 && !reflect.DeepEqual(set.Policies(), builtIn.Policies())
	t.Owned.ReserveForPolicies(configured)
	t.Shares.ReserveForPolicies(configured)
}

// Purge deletes the counters of an origin from every table, and returns how many the node owned.
func (t *tables) Purge(o limiter.Origin) int {
	t.Shares.Purge(o)
	if t.Replicas != nil {
		t.Replicas.Purge(o)
	}
	return t.Owned.Purge(o)
}

// NonPolicyRoom returns the least room that Owned has for an origin other than policies.
func (t *tables) NonPolicyRoom() int {
	return min(t.Owned.Room(limiter.OriginInline), t.Owned.Room(limiter.OriginRedis), t.Owned.Room(limiter.OriginEnvoy))
}

// PolicyKeys returns how many entries of the owned table belong to policies.
func (n *Node) PolicyKeys() int { return n.tables.Owned.Entries(limiter.OriginPolicy) }

// Full says for which origins Owned has less than 1% of room left, and what to do. It is empty if
// there is room for all.
func (t *tables) Full() string {
	var full, used []string
	receipts := t.Owned.Len()
	purgeable := false
	for o := limiter.OriginPolicy; o <= limiter.OriginEnvoy; o++ {
		if t.Owned.Room(o) <= t.MaxKeys/100 {
			full = append(full, o.String())
		}
		n := t.Owned.Entries(o)
		used = append(used, fmt.Sprintf("%v %d", o, n))
		receipts -= n
		purgeable = purgeable || (o != limiter.OriginPolicy && n > 0)
	}
	if full == nil {
		return ""
	}
	text := fmt.Sprintf("no room for new keys of %s; entries in use: %s, receipts %d; raise limiter.max_keys (%d), or add nodes",
		strings.Join(full, ", "), strings.Join(used, ", "), max(receipts, 0), t.MaxKeys)
	if purgeable {
		text += ", or run `murmurate purge`"
	}
	return text
}
