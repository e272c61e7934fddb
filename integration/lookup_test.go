package integration

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/policy"
)

func TestPeekOfLimitsThatDependOnRequests(t *testing.T) {
	t.Parallel()
	tiers := func(by string) policy.Tiers {
		return policy.Tiers{By: by, Sets: []policy.TierSet{
			{Name: "pro", Limits: logOf(20, time.Hour)}, {Name: "daily", Limits: logOf(50, 24*time.Hour)},
		}}
	}
	counts := []policy.CountFrom{{From: "attr:calls", Max: 100}}
	const fingerprint = "the fingerprint"
	for name, test := range map[string]struct {
		policy  policy.Policy // with a limit of 2, and by default the key attr:user
		request described     // made 5 times
		target  policy.Target
		want    string
	}{
		"unknown tier": {
			policy.Policy{Tiers: tiers("attr:plan")}, described{"user": "ana", "plan": "pro"}, policy.Target{Key: "ana"},
			"15 of 20, depends on [tier]: 2 [-], 20 [pro]",
		},
		"tier with a counter of its own": {
			policy.Policy{Tiers: tiers("attr:plan")}, described{"user": "ana", "plan": "daily"}, policy.Target{Key: fingerprint},
			"45 of 50, depends on [tier]: 50 [daily]",
		},
		"no tier, which is not known": {
			policy.Policy{Tiers: tiers("attr:plan")}, described{"user": "ana"}, policy.Target{Attributes: described{"user": "ana"}},
			"0 of 2, depends on [tier]: 2 [-], 20 [pro]",
		},
		"a value that is no tier": {
			policy.Policy{Tiers: tiers("attr:plan")}, described{"user": "ana"}, policy.Target{Attributes: described{"user": "ana", "plan": "free"}},
			"0 of 2, tier -",
		},
		"tier in the key": {
			policy.Policy{Key: []string{"attr:plan", "attr:user"}, Tiers: tiers("lower(attr:plan)")},
			described{"user": "ana", "plan": "PRO"}, policy.Target{Key: "attr:plan=PRO&attr:user=ana"},
			"15 of 20, tier pro",
		},
		"key that shows that there is no tier": {
			policy.Policy{Key: []string{"attr:plan | attr:user"}, Tiers: tiers("attr:plan")}, described{"user": "ana"}, policy.Target{Key: "attr:user=ana"},
			"0 of 2, tier -",
		},
		"key with only the tier's second source": {
			policy.Policy{Key: []string{"attr:plan"}, Tiers: tiers("attr:trial | attr:plan")}, described{"plan": "pro"}, policy.Target{Key: "pro"},
			"15 of 20, depends on [tier]: 2 [-], 20 [pro]",
		},
		"override of the key": {
			policy.Policy{Tiers: tiers("attr:plan"), Counts: counts, Overrides: []policy.Override{{Key: "ana", Limits: logOf(7, time.Hour)}}},
			described{"user": "ana", "plan": "pro"}, policy.Target{Key: fingerprint},
			"2 of 7",
		},
		"unknown count": {
			policy.Policy{Counts: counts}, described{"user": "ana", "calls": "9"}, policy.Target{Key: "ana"},
			"95 of 100, depends on [counts.p]: 100 []attr:calls",
		},
		"given count": {
			policy.Policy{Counts: counts}, described{"user": "ana", "calls": "9"}, policy.Target{Key: "ana", Counts: &map[string]int64{"p": 9}},
			"4 of 9",
		},
		"count in the key": {
			policy.Policy{Key: []string{"attr:user", "attr:calls"}, Counts: counts}, described{"user": "ana", "calls": "9"}, policy.Target{Key: "attr:user=ana&attr:calls=9"},
			"4 of 9",
		},
		"fingerprint of a key with a prefix": {
			policy.Policy{Overrides: []policy.Override{{KeyPrefix: "an", Limits: logOf(7, time.Hour)}}}, described{"user": "ana"}, policy.Target{Key: fingerprint},
			"2 of 7, depends on [key]: 2 [], 7 []",
		},
		"fingerprint of a key without it": {
			policy.Policy{Overrides: []policy.Override{{KeyPrefix: "bo", Limits: logOf(7, time.Hour)}}}, described{"user": "ana"}, policy.Target{Key: fingerprint},
			"0 of 2",
		},
		"key in a network": {
			policy.Policy{Overrides: []policy.Override{{CIDR: "10.0.0.0/8", Limits: logOf(7, 2*time.Hour)}}}, described{"user": "ana", "ip": "10.0.0.1"}, policy.Target{Key: "ana"},
			"2 of 7, depends on [attributes.ip]: 7 []",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := test.policy
			target := test.target
			p.Name = "p"
			p.Limits = logOf(2, time.Hour)
			target.Policy = "p"
			if p.Key == nil {
				p.Key = []string{"attr:user"}
			}
			n := start(t, murmurate.Options{Alone: true, Policies: policies(t, p)})
			for range 5 {
				decideIn(t, n, test.request)
			}
			if target.Key == fingerprint {
				target.Key, _ = n.Fingerprint("p", "attr:user=ana")
			}
			c, err := n.PeekTarget(t.Context(), target)
			if got := describeCounters(&c); err != nil || got != test.want || c.Decision.Allowed != (c.Decision.Remaining > 0) {
				t.Errorf("got %q (%v), want %q", got, err, test.want)
			}
			if strings.HasPrefix(c.Hint, "to see which limits apply") != (len(c.DependsOn) > 0) {
				t.Errorf("the hint is %q", c.Hint)
			}
		})
	}
}

func describeCounters(c *policy.Counters) string {
	text := fmt.Sprintf("%d of %d", c.Decision.Remaining, c.Decision.Limit)
	if c.Tier != "" {
		text += ", tier " + c.Tier
	}
	if len(c.DependsOn) == 0 {
		return text
	}
	var inUse []string
	for _, l := range c.InUse {
		inUse = append(inUse, fmt.Sprintf("%d %v%s", l.Limit, l.Tiers, l.CountFrom))
	}
	return fmt.Sprintf("%s, depends on %v: %s", text, c.DependsOn, strings.Join(inUse, ", "))
}
