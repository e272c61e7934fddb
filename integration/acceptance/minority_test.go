package acceptance_test

import (
	"errors"
	"testing"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

// Two of three nodes hang. Neither shares nor a provisional group decide for a policy that has chosen to
// deny or to allow, until the remaining node has become the whole cluster.
func TestFailureModesInAMinority(t *testing.T) {
	all := []policy.Policy{
		daily,
		{Name: "deny", Limits: perDay, OnUnreachable: policy.Deny},
		{Name: "deny-conserved", Limits: perDay, OnUnreachable: policy.Deny, OnCut: policy.Conserve},
		{Name: "allow", Limits: perDay, OnUnreachable: policy.Allow},
	}
	run(t, 3, testcluster.Options{Policies: all}, func(c *trial) {
		ctx := c.t.Context()
		askers := append(c.named("n1"), c.client())
		keys := make(map[string][]string)
		for _, p := range all[1:] {
			keys[p.Name] = append(c.FreshKeys(12), c.Spend(p, 12, limit)...)
		}
		c.PowerOff("n2")
		c.PowerOff("n3")

		for _, wait := range []time.Duration{2 * time.Second, 20 * time.Second} {
			time.Sleep(wait)
			for _, p := range all[1:] {
				want := limiter.SourceFailClosed
				if p.OnUnreachable == policy.Allow {
					want = limiter.SourceFailOpen
				}
				wrong := 0
				for _, n := range askers {
					for _, key := range keys[p.Name] {
						checked, _ := n.Allow(ctx, p.Name, key)
						peeked, _ := n.Peek(ctx, p.Name, key)
						if checked.Source != want || peeked.Source != want {
							wrong++
						}
					}
				}
				c.Require(wrong == 0, "%s, %v later: %d keys got another answer than %v", p.Name, wait, wrong, want)
			}
			c.RequireFirstCalls(c.ask(askers, daily, c.FreshKeys(12), 1, 0), "with the default failure mode")
		}

		time.Sleep(5 * time.Minute)
		c.RequireFirstCalls(c.ask(askers, all[1], c.FreshKeys(12), 1, 0), "after cluster.evict_after")
	})
}

// A node without a majority can reset only its share. The key's real count comes back when the split ends.
func TestResetInAMinorityIsNotConfirmed(t *testing.T) {
	all := []policy.Policy{daily, {Name: "conserved", Limits: perDay, OnCut: policy.Conserve}}
	run(t, 3, testcluster.Options{Policies: all}, func(c *trial) {
		for _, p := range all {
			keys := c.SpendOn(p, c.keyOfEach(p), limit)
			c.Cut([]string{"n1"}, []string{"n2", "n3"})
			time.Sleep(3 * time.Second)
			for _, key := range keys {
				_, err := c.Node("n1").Reset(c.t.Context(), p.Name, key)
				c.Require(errors.Is(err, cluster.ErrUnreachable), "%s: the reset in a minority returned %v", p.Name, err)
			}

			c.Heal()
			time.Sleep(10 * time.Second)
			for _, key := range keys {
				_, err := c.Node("n1").Reset(c.t.Context(), p.Name, key)
				c.Require(err == nil, "%s: the repeated reset returned %v", p.Name, err)
			}
			c.RequireCounts(p, keys, 0, "after the reset")
		}
	})
}
