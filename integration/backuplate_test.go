package integration

import (
	"bytes"
	"context"
	"slices"
	"testing"
	"time"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/internal/store/backupfile"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

// These tests restore a backup after the new cluster has had traffic.

// loseAllNodes replaces the cluster by one of the given size, on empty disks.
func loseAllNodes(t *testing.T, c *testcluster.Cluster, size int) *testcluster.Node {
	t.Helper()
	for _, n := range c.Nodes() {
		c.Kill(n.Name())
	}
	time.Sleep(time.Second)
	first := c.Start(c.FreshName(), testcluster.NodeOptions{Join: []string{}})
	for range size - 1 {
		c.Start(c.FreshName(), testcluster.NodeOptions{Join: []string{first.Name()}})
	}
	c.Await(time.Minute, "the new cluster", func() bool { return c.Agree() && c.Connected() })
	wantTotal(t, first, 0)
	return first
}

func wantTotal(t *testing.T, n *testcluster.Node, want int64) {
	t.Helper()
	if got, _ := listAll(t, n, policy.UsageQuery{Period: policy.AllPeriods, PageSize: 100}); got != want {
		t.Fatalf("%d units are billed, want %d", got, want)
	}
}

// withoutFields returns a backup as the first releases wrote it: with nothing but the counts.
func withoutFields(t *testing.T, file []byte) []byte {
	t.Helper()
	manifest, _, err := backupfile.Read(bytes.NewReader(file), nil)
	testkit.Must(t, err)
	var out bytes.Buffer
	w := backupfile.NewWriter(&out, manifest)
	testkit.Value(backupfile.Scan(bytes.NewReader(file), backupfile.Visitor{Entries: func(entries []backupfile.Entry) {
		for _, count := range backupfile.Counts(entries) {
			testkit.Must(t, w.WriteEntries([]backupfile.Entry{{WindowCount: count}}))
		}
	}}))
	testkit.Value(w.Finish())
	return out.Bytes()
}

func TestLateRestoreAddsEachCallOnce(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	withListedPlan(t, 1, dailyPlan(), func(t *testing.T, c *testcluster.Cluster) {
		n := c.Nodes()[0]
		chargeCustomer(t, n, "acme", 40, false)
		older := backUp(t, n)
		chargeCustomer(t, n, "acme", 20, false)
		newer := backUp(t, n)

		n = loseAllNodes(t, c, 3)
		chargeCustomer(t, n, "acme", 30, false)
		beforeRestore := backUp(t, n)
		restore(t, n, older)
		wantTotal(t, n, 70)
		restore(t, n, newer)
		wantTotal(t, n, 90)
		if row := wantListed(t, n, policy.UsageQuery{}, "acme:90?")[0]; row.Excess != 70 {
			t.Errorf("the excess is %d", row.Excess)
		}
		afterRestore := backUp(t, n)
		crashAll(c)
		n = c.Nodes()[1]
		chargeCustomer(t, n, "acme", 1, false)
		for _, file := range [][]byte{newer, older, beforeRestore, afterRestore, withoutFields(t, newer)} {
			restore(t, n, file)
			wantTotal(t, n, 91)
		}

		// The second cluster is lost too.
		for _, files := range [][][]byte{
			{newer, older, beforeRestore, afterRestore},
			{afterRestore, beforeRestore, newer},
			{beforeRestore, older, newer},
			{withoutFields(t, newer), withoutFields(t, afterRestore), older},
		} {
			n = loseAllNodes(t, c, 1)
			chargeCustomer(t, n, "acme", 5, false)
			for _, file := range files {
				restore(t, n, file)
			}
			wantTotal(t, n, 95)
		}
	})
}

func TestLateRestoreAddsToAClosedPeriod(t *testing.T) {
	t.Parallel()
	const period = time.Minute
	withListedPlan(t, 1, billedPlan(period), func(t *testing.T, c *testcluster.Cluster) {
		n := c.Nodes()[0]
		testkit.Must(t, n.ResetPolicy("plan")) // which the restore brings too
		sleepIntoNext(period)
		chargeCustomer(t, n, "idle", 60, false)
		chargeCustomer(t, n, "busy", 60, false)
		file := backUp(t, n)

		n = loseAllNodes(t, c, 1)
		chargeCustomer(t, n, "idle", 30, false)
		chargeCustomer(t, n, "busy", 30, false)
		sleepUntilFinal(period)
		chargeCustomer(t, n, "busy", 1, false)
		for range 2 {
			restore(t, n, file)
			wantListed(t, n, policy.UsageQuery{Period: policy.AllPeriods}, "busy:1? busy:90 idle:90")
		}
		time.Sleep(3 * time.Minute) // for several sweeps
		restore(t, n, file)
		wantTotal(t, n, 181)
	})
}

func TestInterruptedLateRestoreIsRepeated(t *testing.T) {
	t.Parallel()
	withListedPlan(t, 1, dailyPlan(), func(t *testing.T, c *testcluster.Cluster) {
		n := c.Nodes()[0]
		chargeCustomer(t, n, "acme", 50, false)
		refunded := chargeCustomer(t, n, "acme", 10, true)
		raised := chargeCustomer(t, n, "acme", 10, true)
		file := backUp(t, n)

		n = loseAllNodes(t, c, 1)
		chargeCustomer(t, n, "acme", 30, false)
		testkit.Value(n.Settle(t.Context(), refunded.Receipt, 4))
		ctx, interrupt := context.WithCancel(t.Context())
		defer interrupt()
		_, err := n.Restore(ctx, bytes.NewReader(file), murmurate.RestoreOptions{Progress: func(done, _ int64) {
			if done > 0 {
				interrupt()
			}
		}})
		if err == nil {
			t.Fatal("the restore was not interrupted")
		}
		testkit.Value(n.Settle(t.Context(), raised.Receipt, 13))
		restore(t, n, file)
		wantTotal(t, n, 50+4+13+30)
	})
}

// The backups of a cluster that has run beside this one can overlap with each other in ways that nothing shows.
func TestRestoreKeepsTheHigherCountOfAClusterThatRanBeside(t *testing.T) {
	t.Parallel()
	withListedPlan(t, 1, dailyPlan(), func(t *testing.T, c *testcluster.Cluster) {
		old := c.Nodes()[0]
		chargeCustomer(t, old, "acme", 50, false)
		before := backUp(t, old)
		time.Sleep(time.Second)
		n := c.Start("fresh", testcluster.NodeOptions{Join: []string{}})
		chargeCustomer(t, n, "acme", 30, false)
		chargeCustomer(t, old, "acme", 10, false)
		for _, file := range [][]byte{backUp(t, old), before} {
			restore(t, n, file)
			wantTotal(t, n, 60)
		}
	})
}

func TestLateRestoreKeepsTheBackupsPeriod(t *testing.T) {
	t.Parallel()
	plan := billedPlan(time.Minute)
	plan.Limits[0].Align = limiter.AlignFirst
	withListedPlan(t, 1, plan, func(t *testing.T, c *testcluster.Cluster) {
		n := c.Nodes()[0]
		chargeCustomer(t, n, "acme", 60, false)
		end := wantListed(t, n, policy.UsageQuery{}, "acme:60?")[0].End
		file := backUp(t, n)

		n = loseAllNodes(t, c, 1)
		open := chargeCustomer(t, n, "acme", 40, true)
		own := backUp(t, n)
		restore(t, n, file)
		testkit.Value(n.Settle(t.Context(), open.Receipt, 30))
		if row := wantListed(t, n, policy.UsageQuery{}, "acme:90?")[0]; !row.End.Equal(end) {
			t.Errorf("the period ends at %v, want %v", row.End, end)
		}
		time.Sleep(2 * time.Minute)
		restore(t, n, own)
		restore(t, n, file)
		wantTotal(t, n, 90)
	})
}

func TestLateRestoreSpillsTheSum(t *testing.T) {
	t.Parallel()
	plan := dailyPlan()
	plan.Limits[0].Soft = false
	plan.Limits[0].Count = 100
	plan.Limits = slices.Repeat(plan.Limits, 2)
	plan.Limits[0].SpillTo = "credits"
	plan.Limits[1].Name = "credits"
	withListedPlan(t, 1, plan, func(t *testing.T, c *testcluster.Cluster) {
		n := c.Nodes()[0]
		chargeCustomer(t, n, "acme", 110, false)
		file := backUp(t, n)

		n = loseAllNodes(t, c, 1)
		chargeCustomer(t, n, "acme", 30, false)
		for range 2 {
			restore(t, n, file)
			wantListed(t, n, policy.UsageQuery{LimitName: "calls"}, "acme:100?")
			wantListed(t, n, policy.UsageQuery{LimitName: "credits"}, "acme:40?")
		}
	})
}
