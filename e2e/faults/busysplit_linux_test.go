package faults

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit/acceptance"
)

// newSplitTrial starts three nodes on a bridge. isolate cuts n3 off, and heal ends that.
func newSplitTrial(t *testing.T, config string) (c *trial, isolate, heal func()) {
	t.Helper()
	b := harness.NewBridge(t, 3)
	c = newTrial(t, harness.ClusterOptions{Size: 3, Config: config, Each: b.Place})
	majority := c.Nodes[:2]
	minority := c.Nodes[2:]
	isolate = func() {
		b.Drop(t, slices.Concat(harness.Between(majority, minority), harness.Between(minority, majority))...)
	}
	heal = func() { b.Drop(t); c.Agree() }
	return c, isolate, heal
}

// A debt that a node records while it is cut off causes the same wait as one that the
// owner records.
func TestBusyDebtOutlivesSplit(t *testing.T) {
	harness.Busy(t)
	t.Parallel()
	c, isolate, heal := newSplitTrial(t, "policies: [{name: tokens, limits: [{algorithm: token_bucket, rate: 900/h}]}]\n")
	owner := c.Nodes[0]
	cutOff := c.Nodes[2]
	keys := c.keysOwnedBy(owner, "tokens", 2)
	settle := func(n *harness.Node, key, source string) {
		t.Helper()
		a := n.Check(fmt.Sprintf(`{"policy":"tokens","key":%q,"cost":10,"receipt":true}`, key))
		if !a.Allowed || a.Source != source {
			t.Fatalf("check at %s: %+v, want it admitted by the %s", n.Name, a, source)
		}
		if status, got := n.Post("/v1/settle", fmt.Sprintf(`{"receipt":%q,"cost":9000}`, a.Receipt)); status != 200 {
			t.Fatalf("settlement at %s: %d %v", n.Name, status, got)
		}
	}
	wait := func(key string) time.Duration {
		return time.Duration(owner.Check(fmt.Sprintf(`{"policy":"tokens","key":%q,"peek":true}`, key)).RetryAfterMS) * time.Millisecond
	}
	began := time.Now()
	settle(owner, keys[0], "owner")
	isolate()
	cutOff.Eventually("notice the split", func() bool { return cutOff.Active() == 1 })
	settle(cutOff, keys[1], "share")
	heal()
	for end := time.Now().Add(healsWithin); wait(keys[1]) < 8*time.Hour && time.Now().Before(end); {
		time.Sleep(100 * time.Millisecond)
	}
	time.Sleep(time.Second) // a second charge would show
	// The second debt began to drain later than the first.
	want := wait(keys[0])
	got := wait(keys[1])
	c.Require(want > 8*time.Hour && (got-want).Abs() <= time.Since(began), "the wait is %v, and %v without the split", got, want)
}

// A share admits 20 calls, of which the first was sent into a split and the others were
// never sent. The owner is charged all of them.
func TestBusyShareIsCharged(t *testing.T) {
	harness.Busy(t)
	t.Parallel()
	c, isolate, heal := newSplitTrial(t, trialPolicies)
	cutOff := c.Nodes[2]
	g := &callers{name: "share", policy: "daily", limit: acceptance.Limit}
	key := c.keysOwnedBy(c.Nodes[0], g.policy, 1)[0]
	isolate()
	first := c.take(cutOff, g.policy, key, 1)
	if first.Elapsed < 40*time.Millisecond {
		t.Fatalf("the first call took %v, so it did not wait for the owner", first.Elapsed)
	}
	g.record(key, first)
	cutOff.Eventually("notice the split", func() bool { return cutOff.Active() == 1 })
	for range 19 {
		g.record(key, c.take(cutOff, g.policy, key, 1))
	}
	if g.sources["share"] != 20 || g.byKey[key].Admitted != 20 {
		t.Fatalf("%v; want 20 admitted by the share", g)
	}
	heal()
	c.requireCharged(g)
}
