package node

import (
	"fmt"
	"reflect"
	"slices"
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

// tableTrouble says what the owned table does for lack of room, and how to end that. It is empty if
// more than 1% of the room is left for all.
func (n *Node) tableTrouble() string {
	t := n.tables
	var effects []string
	if t.Owned.Len() >= t.MaxKeys-t.MaxKeys/100 {
		effects = append(effects, "the table is full, so ordinary counters may be forgotten")
	}
	if refused := n.withoutRoom(); len(refused) > 0 {
		effects = append(effects, "no room for new keys of "+strings.Join(refused, ", "))
	}
	if effects == nil {
		return ""
	}

	var used []string
	receipts := t.Owned.Len()
	purgeable := false
	for o := limiter.OriginPolicy; o <= limiter.OriginEnvoy; o++ {
		entries := t.Owned.Entries(o)
		used = append(used, fmt.Sprintf("%v %d", o, entries))
		receipts -= entries
		purgeable = purgeable || (o != limiter.OriginPolicy && entries > 0)
	}
	text := fmt.Sprintf("%s; entries in use: %s, receipts %d; raise limiter.max_keys (%d), or add nodes",
		strings.Join(effects, "; "), strings.Join(used, ", "), max(receipts, 0), t.MaxKeys)
	if purgeable {
		text += ", or run `murmurate purge`"
	}
	return text
}

// withoutRoom names the policies and the other origins whose new keys the owned table refuses.
func (n *Node) withoutRoom() (names []string) {
	owned := n.tables.Owned
	for _, g := range owned.Groups() {
		switch {
		case !g.Full || g.Essential == 0: // ordinary counters always get room
		case g.Origin == limiter.OriginPolicy:
			names = append(names, "policy "+n.policyOf(g.Group))
		default:
			names = append(names, g.Origin.String())
		}
	}
	if owned.Room(limiter.OriginRedis) <= n.tables.MaxKeys/100 {
		names = append(names, limiter.OriginRedis.String())
	}
	slices.Sort(names)
	return slices.Compact(names)
}
