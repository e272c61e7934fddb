package node

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/cluster/ledger"
	"github.com/murmurate/murmurate/config/diff"
	"github.com/murmurate/murmurate/internal/node/guard"
	"github.com/murmurate/murmurate/internal/node/usage"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

var errNoPolicies = errors.New("murmurate: the policies must not be nil; use policy.NewSet() for the built-in policy")

// Policies returns the policies in force.
func (n *Node) Policies() *policy.Set { return n.policies.Load() }

// SetPolicies replaces the policies in force. After an error nothing has changed.
func (n *Node) SetPolicies(set *policy.Set) error {
	if set == nil {
		return errNoPolicies
	}
	if n.quotasInMemory {
		set = set.WithQuotasInMemory()
	}
	n.setMu.Lock()
	defer n.setMu.Unlock()
	return n.replacePoliciesLocked(set, n.proposal(set), func() error { return nil })
}

// Reload is SetPolicies for a configuration file. settings are those in effect after the reload, and
// afterRestart those of the next start. Once the node has accepted all that, it calls prepare, which
// applies what the policies need. If that fails, the policies stay as they are.
func (n *Node) Reload(set *policy.Set, settings, afterRestart []diff.Setting, prepare func() error) error {
	n.setMu.Lock()
	defer n.setMu.Unlock()
	err := n.replacePoliciesLocked(set, diff.Propose(guard.Counters(set), settings, afterRestart), prepare)
	if err == nil {
		n.settings = settings
	}
	return err
}

func (n *Node) replacePoliciesLocked(set *policy.Set, proposal diff.Proposal, prepare func() error) error {
	if err := n.options.checkDurable(set); err != nil {
		return err
	}
	review := n.guard.Review(context.Background(), proposal)
	if err := review.Refusal(); err != nil {
		return err
	}
	if err := prepare(); err != nil {
		return err
	}

	n.prepareForQuotas(set)
	n.policies.Store(set)
	n.index.Compile(n.known.Latest)
	n.tables.ReserveFor(set)
	n.configureLedger(set)
	n.guard.Adopt(review)
	if n.members != nil {
		n.members.SetConfigDigest(announcedDigest(set))
	}
	n.ledger.ReviewDescriptions()
	return nil
}

// yieldWithin bounds the wait in prepareForQuotas.
const yieldWithin = 10 * time.Second

// prepareForQuotas waits until the members without a data directory have handed off their keys, if set has
// this node's first durable limits. The first checks of those would otherwise be refused.
func (n *Node) prepareForQuotas(set *policy.Set) {
	isFirst := len(set.Durable()) > 0 && len(n.Policies().Durable()) == 0
	if n.driver == nil || !isFirst {
		return
	}
	n.driver.SetDurableLimits(true)
	ctx, cancel := context.WithTimeout(context.Background(), yieldWithin)
	defer cancel()
	_ = n.driver.AwaitYield(ctx) // the policies apply anyway, and the handoff goes on
}

func (n *Node) configureLedger(set *policy.Set) {
	retention := usage.Retention(set)
	policies := usage.Policies(set, n.index)
	n.ledger.Step(func(m *ledger.Machine, _ limiter.Instant) {
		m.SetRetention(retention)
		m.SetPolicies(policies)
	})
	if n.driver != nil {
		n.driver.SetDurableLimits(len(set.Durable()) > 0)
	}
}

// checkDurable returns an error if set has durable limits and the node cannot store them.
// A node in the client role owns no counters, so it needs no data directory.
func (o *Options) checkDurable(set *policy.Set) error {
	if o.DataDir != "" || o.Role == cluster.RoleClient {
		return nil
	}
	if names := set.Durable(); len(names) > 0 {
		return fmt.Errorf("limit %s is durable, which needs DataDir: set that; "+
			"or, if the counter may be lost with the node, leave out Durable and give a quota InMemory",
			strings.Join(names, ", "))
	}
	return nil
}
