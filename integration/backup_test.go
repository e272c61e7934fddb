package integration

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math/bits"
	"net/netip"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

const backupLimit = 1000

// monthlyPlan has one quota. All such policies share its name, and so its tag.
func monthlyPlan(name string, durable bool) policy.Policy {
	return policy.Policy{Name: name, Limits: []limiter.Limit{{
		Name: "month", Algorithm: limiter.Quota, Count: backupLimit, Period: 30 * 24 * time.Hour,
		Align: limiter.AlignCalendar, Calendar: limiter.Month, Durable: durable,
	}}}
}

func plans(durable bool) testcluster.Options {
	return testcluster.Options{Disks: durable, Policies: []policy.Policy{monthlyPlan("plan", durable), monthlyPlan("other", durable)}}
}

// longBackupCase leaves a case that takes several seconds to "e2e/long/run backup".
func longBackupCase(t *testing.T, long bool) {
	if long && os.Getenv("E2E_LONG") == "" {
		t.Skip("set E2E_LONG to run")
	}
}

// startSettled starts a cluster in the current bubble.
func startSettled(t *testing.T, size int, o testcluster.Options) *testcluster.Cluster {
	c := testcluster.New(t, o)
	for i := range size {
		c.Start(fmt.Sprint("n", i+1), testcluster.NodeOptions{})
	}
	c.Await(30*time.Second, "the cluster to form", func() bool { return c.Agree() && c.Connected() })
	time.Sleep(time.Second)
	return c
}

// crashAll kills all nodes at once, and starts them on their disks.
func crashAll(c *testcluster.Cluster) {
	nodes := c.Nodes()
	for _, n := range nodes {
		c.Kill(n.Name())
	}
	for _, n := range nodes {
		c.Restart(n.Name())
	}
	time.Sleep(5 * time.Second)
}

func spendQuota(t *testing.T, n *testcluster.Node, policyName, key string, units int64) {
	t.Helper()
	if d, err := n.AllowN(t.Context(), policyName, key, units); err != nil || !d.Allowed {
		t.Fatalf("spending %d of %s/%s: %+v, %v", units, policyName, key, d, err)
	}
}

func wantUsed(t *testing.T, n *testcluster.Node, policyName, key string, want int64) {
	t.Helper()
	if d, err := n.Peek(t.Context(), policyName, key); err != nil || d.Limit-d.Remaining != want {
		t.Errorf("%s/%s has used %d (%v), want %d", policyName, key, d.Limit-d.Remaining, err, want)
	}
}

// The key k<i> of the policy plan uses i+1 units.
const backupKeys = 60

func fillQuotas(t *testing.T, n *testcluster.Node) {
	t.Helper()
	for i := range int64(backupKeys) {
		spendQuota(t, n, "plan", fmt.Sprint("k", i), i+1)
	}
}

func wantFilled(t *testing.T, n *testcluster.Node) {
	t.Helper()
	for i := range int64(backupKeys) {
		wantUsed(t, n, "plan", fmt.Sprint("k", i), i+1)
	}
}

func backUp(t *testing.T, n *testcluster.Node) []byte {
	t.Helper()
	var file bytes.Buffer
	if s, err := n.Backup(t.Context(), &file); err != nil || s.Bytes != int64(file.Len()) {
		t.Fatalf("backup: %+v, %v", s, err)
	}
	return file.Bytes()
}

func restore(t *testing.T, n *testcluster.Node, file []byte) murmurate.RestoreReport {
	t.Helper()
	report, err := n.Restore(t.Context(), bytes.NewReader(file), murmurate.RestoreOptions{})
	if err != nil {
		t.Fatal(err)
	}
	return report
}

func wantTally(t *testing.T, what string, got murmurate.RestoreTally, restored, kept, expired int64) {
	t.Helper()
	if want := (murmurate.RestoreTally{Restored: restored, Kept: kept, Expired: expired}); got != want {
		t.Errorf("%s: %+v, want %+v", what, got, want)
	}
}

func setOverride(t *testing.T, n *testcluster.Node, target policy.Target, o policy.Override, expiresIn time.Duration) {
	t.Helper()
	if _, err := n.SetTargetOverride(target, o, expiresIn); err != nil {
		t.Fatal(err)
	}
}

func planKey(key string) policy.Target { return policy.Target{Policy: "plan", Key: key} }

func TestRestoreIntoAnotherSize(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	for i, test := range []struct {
		from, to              int
		wasDurable, isDurable bool
	}{{2, 1, false, true}, {1, 3, true, false}, {3, 1, true, true}, {1, 3, true, true}, {3, 5, false, false}, {2, 3, false, true}} {
		t.Run(fmt.Sprintf("%+v", test), func(t *testing.T) {
			t.Parallel()
			longBackupCase(t, i >= 2)
			synctest.Test(t, func(t *testing.T) {
				source := startSettled(t, test.from, plans(test.wasDurable))
				fillQuotas(t, source.Node("n1"))
				last := source.Nodes()[test.from-1]
				network := policy.Target{Policy: "plan", Network: netip.MustParsePrefix("198.51.100.0/24")}
				setOverride(t, last, network, policy.Override{Blocked: true}, 0)
				setOverride(t, last, planKey("partner"), policy.Override{Unlimited: true}, time.Hour)
				file := backUp(t, source.Node("n1")) // at once, before the overrides have spread

				target := startSettled(t, test.to, plans(test.isDurable))
				report := restore(t, target.Node("n1"), file)
				wantTally(t, "quotas", report.Quotas, backupKeys, 0, 0)
				wantTally(t, "overrides", report.Overrides, 2, 0, 0)
				if test.isDurable {
					crashAll(target)
				} else {
					target.Kill("n1")
					time.Sleep(3 * time.Second)
				}
				n := target.Nodes()[0]
				wantFilled(t, n)
				if o, found, _ := n.TargetOverride(network); !found || !o.Override.Blocked || o.Expires != 0 {
					t.Errorf("the network's override is %+v", o)
				}
				if o, _, _ := n.Override("plan", "partner"); !o.Override.Unlimited || o.Expires >= time.Hour || o.Expires < 59*time.Minute {
					t.Errorf("the key's override is %+v", o)
				}
				again := restore(t, n, file)
				wantTally(t, "quotas again", again.Quotas, 0, backupKeys, 0)
				wantTally(t, "overrides again", again.Overrides, 0, 2, 0)
				if len(again.Warnings) > 0 {
					t.Errorf("warnings: %q", again.Warnings)
				}
			})
		})
	}
}

func TestRestoreThroughAClientReachesTheStandbysDisk(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		source := startSettled(t, 2, plans(true))
		fillQuotas(t, source.Node("n1"))
		file := backUp(t, source.Start("client", testcluster.NodeOptions{Role: cluster.RoleClient}))

		target := startSettled(t, 3, plans(true))
		restore(t, target.Start("client", testcluster.NodeOptions{Role: cluster.RoleClient}), file)
		for _, n := range target.Nodes() {
			target.Kill(n.Name())
		}
		target.Restart("n2")
		target.Restart("n3")
		time.Sleep(10 * time.Second)
		wantFilled(t, target.Node("n2"))
	})
}

func TestRestoreMergeRules(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		o := plans(true)
		short := limiter.Limit{Algorithm: limiter.FixedWindow, Count: 10, Period: 10 * time.Second, Align: limiter.AlignFirst, Durable: true}
		long := short
		long.Period = time.Hour
		inMemory := long
		inMemory.Durable = false
		inMemory.InMemory = true
		o.Policies = append(o.Policies,
			policy.Policy{Name: "short", Limits: []limiter.Limit{short}}, policy.Policy{Name: "long", Limits: []limiter.Limit{long}},
			policy.Policy{Name: "rate", Limits: []limiter.Limit{inMemory}})
		c := startSettled(t, 2, o)
		n := c.Node("n1")
		for _, key := range []string{"grown", "reset", "same"} {
			spendQuota(t, n, "plan", key, 5)
		}
		for _, name := range []string{"short", "long", "rate"} {
			spendQuota(t, n, name, "k", 5)
		}
		blocked := policy.Override{Blocked: true}
		setOverride(t, n, planKey("removed"), blocked, 0)
		setOverride(t, n, planKey("changed"), blocked, 0)
		setOverride(t, n, planKey("expired"), blocked, 5*time.Second)
		file := backUp(t, n)

		spendQuota(t, n, "plan", "grown", 2)
		_, err1 := resetByName(t.Context(), n, "plan", "reset")
		_, err2 := resetByName(t.Context(), n, "long", "k")
		_, err3 := n.RemoveOverride("plan", "removed")
		if err := errors.Join(err1, err2, err3); err != nil {
			t.Fatal(err)
		}
		setOverride(t, n, planKey("changed"), policy.Override{Unlimited: true}, 0)
		time.Sleep(11 * time.Second)
		spendQuota(t, n, "long", "k", 1) // opens a window that ends later than the backup's

		report := restore(t, c.Node("n2"), file)
		wantTally(t, "quotas", report.Quotas, 2, 3, 0) // the short window is the previous period now
		wantTally(t, "overrides", report.Overrides, 1, 1, 1)
		if len(report.Warnings) != 1 || !strings.Contains(report.Warnings[0], "differ") {
			t.Errorf("warnings: %q", report.Warnings)
		}
		crashAll(c)
		n = c.Node("n1")
		wantUsed(t, n, "plan", "grown", 7)
		wantUsed(t, n, "plan", "reset", 5)
		wantUsed(t, n, "short", "k", 0)
		wantUsed(t, n, "long", "k", 5)
		removed, _, _ := n.Override("plan", "removed")
		changed, _, _ := n.Override("plan", "changed")
		if !removed.Override.Blocked || !changed.Override.Unlimited || len(n.Overrides()) != 2 {
			t.Errorf("overrides: %+v", n.Overrides())
		}
		time.Sleep(70 * time.Second)
		wantTally(t, "quotas", restore(t, n, file).Quotas, 0, 4, 1)
	})
}

func TestRestoreAcrossPolicyResets(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	for _, durable := range []bool{true, false} {
		t.Run(fmt.Sprint("durable=", durable), func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				resetPlan := func(n *testcluster.Node) {
					if err := n.ResetPolicy("plan"); err != nil {
						t.Fatal(err)
					}
				}
				old := startSettled(t, 1, plans(durable)).Node("n1")
				spendQuota(t, old, "plan", "forgiven", 900)
				spendQuota(t, old, "plan", "k", 900)
				spendQuota(t, old, "other", "k", 8)
				resetPlan(old)
				spendQuota(t, old, "plan", "k", 3)
				file := backUp(t, old)

				c := startSettled(t, 2, plans(durable))
				spendQuota(t, c.Node("n1"), "plan", "new", 4)
				wantTally(t, "resets", restore(t, c.Node("n1"), file).PolicyResets, 1, 0, 0)
				wantTally(t, "resets again", restore(t, c.Node("n2"), file).PolicyResets, 0, 1, 0)
				if durable {
					crashAll(c)
				}
				n := c.Node("n2")
				wantUsed(t, n, "plan", "forgiven", 0)
				wantUsed(t, n, "plan", "k", 3)
				wantUsed(t, n, "plan", "new", 4)
				wantUsed(t, n, "other", "k", 8)

				// A later reset stays, and the backup's counts are added to it.
				spendQuota(t, n, "plan", "k", 100)
				resetPlan(n)
				spendQuota(t, n, "plan", "newer", 6)
				restore(t, c.Node("n1"), file)
				for key, want := range map[string]int64{"forgiven": 0, "k": 3, "new": 0, "newer": 6} {
					wantUsed(t, n, "plan", key, want)
				}
				wantUsed(t, n, "other", "k", 8)
			})
		})
	}
}

// A count that was not durable reaches the disk without its limit's tag.
func TestResetOfARestoredQuotaSurvivesACrash(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	for _, durable := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			old := startSettled(t, 1, plans(false)).Node("n1")
			spendQuota(t, old, "plan", "k", 500)
			o := plans(durable)
			o.Disks = true
			c := startSettled(t, 2, o)
			restore(t, c.Node("n1"), backUp(t, old))
			spendQuota(t, c.Node("n1"), "plan", "k", 1)
			if s, err := c.Node("n1").Backup(t.Context(), io.Discard); err != nil || s.Quotas != 1 {
				t.Errorf("backup of the restored cluster: %+v, %v", s, err)
			}
			if _, err := resetByName(t.Context(), c.Node("n1"), "plan", "k"); err != nil {
				t.Fatal(err)
			}
			crashAll(c)
			wantUsed(t, c.Node("n2"), "plan", "k", 0)
		})
	}
}

func TestRestoreWarnsOfChangedPolicies(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		o := plans(true)
		old := startSettled(t, 1, o).Node("n1")
		spendQuota(t, old, "plan", "k", 5)
		spendQuota(t, old, "other", "k", 6)
		setOverride(t, old, planKey("partner"), policy.Override{Blocked: true}, 0)

		changed := plans(true)
		changed.Policies = changed.Policies[1:]
		changed.Policies[0].Limits[0].Count = 7
		n := startSettled(t, 1, changed).Node("n1")
		warnings := restore(t, n, backUp(t, old)).Warnings
		if len(warnings) != 2 || !strings.Contains(warnings[0], `policy "plan" does not exist`) || !strings.Contains(warnings[1], `limit "month" of policy "plan"`) {
			t.Errorf("warnings: %q", warnings)
		}
		wantUsed(t, n, "other", "k", 6)
		if err := n.SetPolicies(policies(t, o.Policies...)); err != nil {
			t.Fatal(err)
		}
		wantUsed(t, n, "plan", "k", 5)
	})
}

func TestRefusedRestoreChangesNothing(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const secret = "a secret of more than thirty-two bytes"
		old := testcluster.New(t, plans(false)).Start("n1", testcluster.NodeOptions{Secret: secret})
		spendQuota(t, old, "plan", "someone@example.com", 5)
		setOverride(t, old, planKey("partner@example.com"), policy.Override{Blocked: true}, 0)
		file := backUp(t, old)
		if bytes.Contains(file, []byte("example.com")) || bytes.Contains(file, []byte(secret)) {
			t.Error("the file contains a key or the secret")
		}
		refuses := func(n *testcluster.Node, file []byte, want error) {
			t.Helper()
			if _, err := n.Restore(t.Context(), bytes.NewReader(file), murmurate.RestoreOptions{}); !errors.Is(err, want) {
				t.Fatalf("got %v, want %v", err, want)
			}
			if n.Keys() != 0 || len(n.Overrides()) != 0 {
				t.Fatal("the node has changed")
			}
		}
		refuses(testcluster.New(t, plans(false)).Start("n1", testcluster.NodeOptions{}), file, murmurate.ErrBackupIdentity)

		n := testcluster.New(t, plans(false)).Start("n1", testcluster.NodeOptions{Secret: "another " + secret, IdentityKey: secret})
		for i := range file {
			refuses(n, file[:i], murmurate.ErrInvalidBackup)
			flipped := slices.Clone(file)
			flipped[i] ^= 1 << (i % 8)
			refuses(n, flipped, murmurate.ErrInvalidBackup)
		}
		restore(t, n, file)
		wantUsed(t, n, "plan", "someone@example.com", 5)
	})
}

func TestRestoreBeyondTheLimits(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	set := policies(t, monthlyPlan("plan", false)).WithQuotasInMemory()
	start := func(maxKeys int) *testcluster.Node {
		n, err := murmurate.Start(t.Context(), murmurate.Options{Alone: true, MaxKeys: maxKeys, Policies: set})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { n.Close(context.Background()) })
		return &testcluster.Node{Node: n}
	}
	old := start(0)
	fillQuotas(t, old)
	setOverride(t, old, planKey("a"), policy.Override{Blocked: true}, 0)
	setOverride(t, old, planKey("b"), policy.Override{Blocked: true}, 0)
	file := backUp(t, old)

	if _, err := start(backupKeys/2).Restore(t.Context(), bytes.NewReader(file), murmurate.RestoreOptions{}); err == nil || !strings.Contains(err.Error(), "raise limiter.max_keys") {
		t.Errorf("a full table: %v", err)
	}
	n := start(0)
	for i := range cluster.MaxOverrides - 1 {
		// No single policy may take all the room.
		target := policy.Target{Policy: fmt.Sprint("inline:p", bits.Len(uint(cluster.MaxOverrides-i))), Key: fmt.Sprint(i)}
		setOverride(t, n, target, policy.Override{Unlimited: true}, 0)
	}
	_, err := n.Restore(t.Context(), bytes.NewReader(file), murmurate.RestoreOptions{})
	if !errors.Is(err, cluster.ErrOverridesFull) || len(n.Overrides()) != cluster.MaxOverrides-1 || n.Keys() != 0 {
		t.Errorf("too many overrides: %v", err)
	}
	n.Close(t.Context())
	if _, err := n.Backup(t.Context(), io.Discard); !errors.Is(err, murmurate.ErrClosed) {
		t.Errorf("a closed node: %v", err)
	}
}
