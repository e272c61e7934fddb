package murmurate

import (
	"errors"
	"fmt"
	"strings"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/node/policydigest"
	"github.com/murmurate/murmurate/policy"
)

var errNoPolicies = errors.New("murmurate: the policies must not be nil; policy.NewSet() holds the built-in one")

// Policies are the policies in force.
func (n *Node) Policies() *policy.Set { return n.policies.Load() }

// SetPolicies puts set in force in place of all policies so far. Checks under
// way go on by those that they began with, and every later one goes by set; a
// Wait asks again by set. Nothing stops meanwhile.
//
// What was spent stays spent: a counter belongs to the names of its policy
// and its limit (or limiter.Limit.Counter), the algorithm and the period. A higher
// count or burst gives room at once. Under a lower one, a bucket is at worst empty,
// and a window may deny until it ends. A limit that set lacks keeps its counters
// until they expire; if it was durable, the node logs a warning.
//
// Overrides that were set at run time go on, for what set has: one for a policy
// or a limit that is not there has no effect until it is again.
//
// The other nodes keep theirs. A limit travels with the check, so until all
// have the same set the counter of a key is one, and each node judges it by
// the limit that it was given. The error is for a nil set, or for durable
// limits without Options.DataDir, and changes nothing.
func (n *Node) SetPolicies(set *policy.Set) error {
	if set == nil {
		return errNoPolicies
	}
	if err := n.options.keeps(set); err != nil {
		return err
	}
	n.setMu.Lock()
	defer n.setMu.Unlock()
	n.policies.Store(set)
	n.index.Compile(n.Policies)
	n.tables.ReserveFor(set)
	n.data.CheckLimits(set, n.options.Logger)
	if n.members != nil {
		n.members.SetConfigDigest(policydigest.Of(set))
	}
	return nil
}

// Explain says of every policy whether it applies to a request with
// Attributes, and how. It charges nothing. What stands for a key in it is its
// fingerprint.
func (n *Node) Explain(r policy.Request) []policy.Explanation {
	return n.engine.Explain(r)
}

// keeps reports whether the node has a place for the durable limits of set, as
// an error that says what is missing. A client owns no counters.
func (o *Options) keeps(set *policy.Set) error {
	if o.DataDir != "" || o.Role == cluster.RoleClient {
		return nil
	}
	if names := set.Durable(); len(names) > 0 {
		return fmt.Errorf("limit %s is durable, which needs DataDir: set it, or Durable to false if the counter may be lost with the node",
			strings.Join(names, ", "))
	}
	return nil
}
