package integration

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/integration/internal/recovery"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

const banPolicies = `
- name: probes
  match: {path: /.env}
  key: [attr:user]
  on_unreachable: deny
  limits: [{algorithm: sliding_log, rate: 1/s}]
  cooldown: {for: [1min, 10min, 1d], covers: {}}
- name: site
  match: {path: /shop}
  key: [attr:user]
  limits: [{name: hour, algorithm: sliding_log, rate: 100/h}, {name: open, algorithm: concurrency, count: 200}]
- {name: stored, match: {path: /stored}, limits: [{algorithm: quota, rate: 100/month}]}
`

func browse(user, path string) policy.Request {
	return policy.Request{Attributes: policy.Values{RequestPath: path, Attrs: map[string]string{"user": user}}}
}

// offend exceeds the limit of the policy probes, and returns the length of the ban.
func (c *planCluster) offend(user string) time.Duration {
	c.t.Helper()
	c.check(browse(user, "/.env"), true)
	return c.check(browse(user, "/.env"), false).RetryAfter
}

// Bans and pauses are not durable, so they do not outlast a crash of all nodes or go into a backup.
func TestBansAndPausesSurvive(t *testing.T) {
	t.Parallel()
	for _, name := range testkit.Pick(t, []string{"failover"}, []string{"handoff", "failover", "restart"}) {
		t.Run(name, func(t *testing.T) {
			runPlans(t, 3, banPolicies, func(t *testing.T, c *planCluster) {
				ends := time.Now().Add(time.Minute)
				wantValue(t, "first ban", c.offend("mallory"), time.Minute)
				testkit.Value(c.first().Pause(t.Context(), of("site", "paused"), time.Minute))
				testkit.Value(c.first().Pause(t.Context(), of("stored", "paused"), time.Minute))
				time.Sleep(time.Second)

				transitions[name](c)

				denied := []policy.Request{browse("mallory", "/shop"), of("site", "paused"), of("stored", "paused")}
				for _, r := range denied {
					wantValue(t, "error of the wait", (c.check(r, false).RetryAfter - time.Until(ends)).Round(time.Second), 0)
				}
				time.Sleep(time.Until(ends) + time.Second)
				for _, r := range denied {
					wantValue(t, "remaining", c.check(r, true).Remaining, 99)
				}
				wantValue(t, "second ban", c.offend("mallory"), 10*time.Minute)
			})
		})
	}
}

func TestCoveringPolicyAppliesOnlyDuringABan(t *testing.T) {
	seen := new(observer)
	runPlans(t, 3, banPolicies, func(t *testing.T, c *planCluster) {
		n := c.first()
		ctx := t.Context()
		r := browse("mallory", "/shop")
		r.Receipt = true
		r.ID = "once"
		lease, d, err := n.Acquire(ctx, r)
		testkit.Must(t, err)
		release(t, lease)
		wantValue(t, "limits", len(d.Limits), 2)
		wantValue(t, "settled limits", len(testkit.Value(n.Settle(ctx, d.Receipt, 1)).Limits), 1)
		wantValue(t, "source without a policy", c.check(browse("mallory", "/about"), true).Source, limiter.SourceNone)
		wantValue(t, "observed", strings.Contains(seen.String(), "probes"), false)

		c.offend("mallory")
		var deniedBy []string
		batch := []policy.Request{browse("alice", "/shop"), browse("mallory", "/shop"), of("site", "k"), browse("alice", "/about"), browse("mallory", "/about")}
		for _, o := range n.CheckAll(ctx, batch) {
			testkit.Must(t, o.Err)
			deniedBy = append(deniedBy, strings.Join(o.Decision.DeniedBy(), "+"))
		}
		wantValue(t, "batch", strings.Join(deniedBy, ","), ",probes,,,probes")
		for _, path := range []string{"/shop", "/about"} {
			if lease, d, err := n.Acquire(ctx, browse("mallory", path)); lease != nil || err != nil || d.Policy != "probes" {
				t.Errorf("acquiring %s: %+v, %v", path, d, err)
			}
		}
		testkit.Value(n.Reset(ctx, "probes", "mallory"))
		wantValue(t, "remaining", c.check(browse("mallory", "/shop"), true).Remaining, 98)
		wantValue(t, "ban after a reset", c.offend("mallory"), time.Minute)
	}, func(o *testcluster.Options) { o.Observer = func(string) murmurate.Observer { return seen } })
}

func TestCoveredRequestPassesIfTheOwnerOfItsBanIsSilent(t *testing.T) {
	runPlans(t, 3, banPolicies, func(t *testing.T, c *planCluster) {
		defer recovery.Require(t, c.Cluster)
		user := 0
		owner := func(policyName string) string {
			return testkit.Value(c.first().OwnerOf(policyName, fmt.Sprint("attr:user=", user)))
		}
		for owner("probes") != "n2" || owner("site") != "n3" {
			user++
		}
		c.Delay(time.Millisecond, 0)
		c.Stall("n2", time.Second)
		ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
		defer cancel()
		var timer callTimer
		began := time.Now()
		if d, err := c.first().Check(ctx, browse(fmt.Sprint(user), "/shop")); err != nil || !d.Allowed || d.Source != limiter.SourceOwner {
			t.Errorf("%+v, %v", d, err)
		}
		timer.record(began)
		timer.wantDelay(t, 20*time.Millisecond)
	})
}
