package integration

import (
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/base/race"
	"github.com/murmurate/murmurate/internal/node/overrideindex"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

// twinQuotas are the policies "p" and "q", whose limits have the same tag.
func twinQuotas() []policy.Policy {
	limits := []limiter.Limit{{Name: "day", Algorithm: limiter.Quota, Count: 1000, Period: 24 * time.Hour, Align: limiter.AlignFirst, Durable: true}}
	return []policy.Policy{{Name: "p", Limits: limits}, {Name: "q", Limits: limits}}
}

func resetPolicy(t *testing.T, n *murmurate.Node, name string) {
	t.Helper()
	if err := n.ResetPolicy(name); err != nil {
		t.Fatal(err)
	}
}

func wantRemaining(t *testing.T, n *murmurate.Node, policyName, key string, want int64) {
	t.Helper()
	if d, err := n.Peek(t.Context(), policyName, key); err != nil || d.Remaining != want {
		t.Errorf("%s: %s in %s has %d left, want %d (%v)", n.Name(), key, policyName, d.Remaining, want, err)
	}
}

func TestResetPolicyHoldsOnEveryNodeAndAfterRestarts(t *testing.T) {
	testkit.FullOnly(t)
	if race.Enabled {
		t.Skip("the race detector has been seen to crash in bubbles with many timers")
	}
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t, testcluster.Options{Policies: twinQuotas(), Disks: true})
		names := []string{"n1", "n2", "n3", "c1"}
		for _, name := range names[:3] {
			c.Start(name, testcluster.NodeOptions{})
		}
		c.Start("c1", testcluster.NodeOptions{Role: cluster.RoleClient})
		settle := func() { together(c); time.Sleep(10 * time.Second) }
		eachKey := func(do func(key string)) {
			for i := range 20 {
				do(fmt.Sprint("k", i))
			}
		}
		spend := func(policyName string) {
			eachKey(func(key string) {
				if d, err := c.Node("n1").AllowN(t.Context(), policyName, key, 1000); err != nil || !d.Allowed {
					t.Fatalf("%s in %s: %+v, %v", key, policyName, d, err)
				}
			})
		}
		want := func(left int64) {
			t.Helper()
			for _, n := range c.Nodes() {
				eachKey(func(key string) { wantRemaining(t, n.Node, "p", key, left); wantRemaining(t, n.Node, "q", key, 0) })
			}
		}
		settle()
		spend("p")
		spend("q")
		resetPolicy(t, c.Node("c1").Node, "p")
		time.Sleep(reach)
		want(1000)
		spend("p")
		want(0)

		c.Kill("n3")
		resetPolicy(t, c.Node("n2").Node, "p")
		time.Sleep(time.Minute)
		c.Restart("n3")
		settle()
		want(1000)

		for _, left := range []int64{1000, 0} { // the reset outlives a crash, and a crash is no reset
			for _, name := range names {
				c.Kill(name)
			}
			for _, name := range names {
				c.Restart(name)
			}
			settle()
			want(left)
			if left > 0 {
				spend("p")
			}
		}
	})
}

func TestResetPolicyKeepsEverythingElse(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	p := policy.Policy{Name: "p", Key: []string{"attr:user"}, Limits: logOf(2, time.Hour), Cooldown: policy.Cooldown{For: time.Hour}}
	testcluster.Run(t, 3, func(t *testing.T, c *testcluster.Cluster) {
		members := nodesOf(c)
		n := members[0]
		ctx := t.Context()
		ana := described{"user": "ana"}
		inline := policy.Request{Key: "k", Isolated: true, Limit: &logOf(1, time.Hour)[0]}
		inline.Limit.Name = "p"
		describe := func() (text string) {
			for i := range 20 {
				owner, _ := n.OwnerOf("p", fmt.Sprint(i))
				fingerprint, _ := n.Fingerprint("p", fmt.Sprint(i))
				text += owner + fingerprint
			}
			return text
		}
		before := describe()
		estimate, _ := n.Check(ctx, policy.Request{Policy: "p", Attributes: ana, Receipt: true})
		exhaust(t, n, ana)
		_, _ = n.Check(ctx, inline)
		lease, _ := n.Grant(ctx, of("slots", "k"))
		if _, err := n.SetOverride("p", "bob", blocked, 0); err != nil {
			t.Fatal(err)
		}
		resetPolicy(t, n, "p")
		resetPolicy(t, n, "slots")

		if _, err := n.Settle(ctx, estimate.Receipt, 50); err != nil {
			t.Errorf("an earlier receipt: %v", err)
		}
		if got := exhaust(t, n, ana); got != 2 {
			t.Errorf("%d admitted, want 2", got)
		}
		fingerprint, _ := n.Fingerprint("p", "attr:user=ana")
		resetTarget(t, n, policy.Target{Key: fingerprint}, false)
		estimate, _ = n.Check(ctx, policy.Request{Policy: "p", Attributes: ana, Receipt: true})
		if d, err := members[1].Settle(ctx, estimate.Receipt, 2); err != nil || d.Remaining != 0 {
			t.Errorf("a later receipt: %+v, %v", d, err)
		}
		wantRemaining(t, n, "p", fingerprint, 0)

		later := acquire(t, n, of("slots", "k"))
		if released, err := n.Release(ctx, lease.Token); err != nil || !released || free(t, n, "slots", "k") != 0 {
			t.Errorf("an earlier lease: released %v, %v, and it must not free the later one's slot", released, err)
		}
		release(t, later)

		if d, _ := n.Check(ctx, inline); d.Allowed {
			t.Error("an isolated limit with the policy's name was reset")
		}
		if decideIn(t, n, described{"user": "bob"}).Allowed || len(n.Overrides()) != 1 {
			t.Errorf("the overrides are %+v", n.Overrides())
		}
		if describe() != before {
			t.Error("owners or fingerprints have changed")
		}
		record, _ := overrideindex.ResetRecord("p")
		if _, err := n.SetOverride("p", record.String(), blocked, 0); !errors.Is(err, policy.ErrInput) {
			t.Errorf("an override in place of the reset: %v", err)
		}
		if removed, _ := n.RemoveOverride("p", record.String()); removed {
			t.Error("the reset was removed")
		}
		if err := n.ResetPolicy("none"); !errors.Is(err, policy.ErrUnknownPolicy) {
			t.Errorf("an unknown policy: %v", err)
		}
	}, p, atOnce("slots", 1))
}

// The record of a reset never expires, so it must not count as data of the old key.
func TestResetPolicyDoesNotTieTheIdentityKey(t *testing.T) {
	t.Parallel()
	options := murmurate.Options{Alone: true, DataDir: t.TempDir(), Policies: policies(t, twinQuotas()...)}
	for _, key := range []string{"the first identity key of this test", "the second identity key of this test"} {
		options.IdentityKey = key
		n := start(t, options)
		wantKeyWarning(t, n, false)
		resetPolicy(t, n, "p")
		if err := n.Close(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
}
