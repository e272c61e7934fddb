package integration

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

// twoOwnerWarnings collects the warnings about a cluster of two.
type twoOwnerWarnings struct{ testkit.Log }

func (w *twoOwnerWarnings) expect(t *testing.T, after time.Duration, want int) {
	t.Helper()
	time.Sleep(after)
	lines := w.Lines("two owners cannot survive")
	if len(lines) != want {
		t.Fatalf("got the warnings %q, want %d", lines, want)
	}
	for _, line := range lines {
		if !strings.Contains(line, "first=n1 limits=[plan]") || !strings.Contains(line, "on_unreachable: share") {
			t.Errorf("the warning lacks the node, the limit or the fix: %s", line)
		}
	}
}

func TestTwoOwnersWarn(t *testing.T) {
	t.Parallel()
	var w twoOwnerWarnings
	o := testcluster.Options{Disks: true, Logger: logTo(&w), Policies: []policy.Policy{monthly}}
	testcluster.RunWith(t, 2, o, func(t *testing.T, _ *testcluster.Cluster) {
		w.expect(t, 17*time.Second, 2)
		w.expect(t, 20*time.Second, 2)
	})
}

func TestTwoOwnersWarnOnlyOfStrictDurableLimits(t *testing.T) {
	t.Parallel()
	shared := monthly
	open := monthly
	shadow := monthly
	shared.Name = "shared"
	shared.OnUnreachable = policy.Share
	open.Name = "open"
	open.OnUnreachable = policy.Allow
	shadow.Name = "shadow"
	shadow.Shadow = true
	var w twoOwnerWarnings
	o := testcluster.Options{Disks: true, Logger: logTo(&w), Policies: []policy.Policy{shared, open, shadow, atOnce("slots", 1)}}
	testcluster.RunWith(t, 2, o, func(t *testing.T, c *testcluster.Cluster) {
		w.expect(t, 20*time.Second, 0)
		if err := c.Node("n2").SetPolicies(policies(t, shared, monthly)); err != nil {
			t.Fatal(err)
		}
		w.expect(t, 2*time.Second, 1)
	})
}

func TestThreeOwnersThatStartOrRollDoNotWarn(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var w twoOwnerWarnings
		c := testcluster.New(t, testcluster.Options{Disks: true, Logger: logTo(&w), Policies: []policy.Policy{monthly}, EvictAfter: 90 * time.Second})
		all := testcluster.NodeOptions{Join: []string{"n1", "n2", "n3"}}
		for _, name := range all.Join {
			c.Start(name, all)
			w.expect(t, 10*time.Second, 0)
		}
		c.Stop("n3")
		w.expect(t, 80*time.Second, 0)
		c.Restart("n3")
		w.expect(t, 15*time.Second, 0)
		c.Stop("n3") // for good
		w.expect(t, 95*time.Second, 2)
	})
}
