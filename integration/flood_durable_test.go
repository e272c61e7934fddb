package integration

import (
	"bytes"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

// durableFloodOptions adds the durable policies "plan" and "other" to floodOptions.
func durableFloodOptions(failure policy.Unreachable) testcluster.Options {
	month := monthlyPlan("", true).Limits[0]
	plan := named("plan", month)
	plan.OnUnreachable = failure
	other := named("other", month)
	other.OnUnreachable = failure
	o := floodOptions(plan, other)
	o.Disks = true
	return o
}

func TestDurableFloodRefusesOnlyItsNewKeys(t *testing.T) {
	t.Parallel()
	testcluster.RunWith(t, 1, durableFloodOptions(policy.Deny), func(t *testing.T, c *testcluster.Cluster) {
		n := c.Node("n1").Node
		wantOnlyPlanFull := func(stage string) {
			t.Helper()
			wantKeysAdmitted(t, n, "plan", stage, 200, 0)
			wantKeysAdmitted(t, n, "plan", "k", 10, 10)
			wantKeysAdmitted(t, n, "other", stage, 10, 10)
			wantLoginsLimited(t, n, stage)
		}
		spendLogins(t, n)
		wantKeysAdmitted(t, n, "plan", "k", 2*floodedKeys, floodedKeys)
		floodAPI(t, n, "invented")
		wantOnlyPlanFull("flooded")

		c.Stop("n1")
		n = c.Restart("n1").Node
		together(c)
		synctest.Wait() // the node moves its stored counters into the table in the background
		wantOnlyPlanFull("restarted")

		var backup bytes.Buffer
		_, err := n.Backup(t.Context(), &backup)
		testkit.Must(t, err)
		c.Stop("n1")
		c.ReplaceDisk("n1")
		n = c.Restart("n1").Node
		together(c)
		_, err = n.Restore(t.Context(), &backup, murmurate.RestoreOptions{})
		testkit.Must(t, err)
		spendLogins(t, n)
		wantOnlyPlanFull("restored")
		wantUsed(t, c.Node("n1"), "plan", "k0", 4)
	})
}

func TestDurableFloodWithASplit(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	o := durableFloodOptions(policy.Share)
	o.MaxKeys = 400
	testcluster.RunWith(t, 3, o, func(t *testing.T, c *testcluster.Cluster) {
		n := c.Node("n1")
		minority := c.Node("n3")
		wantKeysAdmitted(t, n.Node, "plan", "k", 5*o.MaxKeys, 3*o.MaxKeys)

		c.Cut([]string{"n3"}, []string{"n1", "n2"})
		time.Sleep(10 * time.Second)
		if owned := n.Status().OwnedKeys; owned < o.MaxKeys*5/4 {
			t.Fatalf("n1 has only %d counters after the takeover", owned)
		}
		wantKeysAdmitted(t, n.Node, "plan", "new", 100, 0)
		wantKeysAdmitted(t, n.Node, "other", "new", 20, 20)
		wantKeysAdmitted(t, n.Node, "plan", "k", 100, 100)
		wantKeysAdmitted(t, minority.Node, "plan", "shared", 100, 100)
		wantKeysAdmitted(t, minority.Node, "other", "shared", 100, 100)

		c.Heal()
		c.Await(time.Minute, "the usage to reach the full owners", func() bool { return minority.Status().PendingUsage == 0 })
		for i := range 100 {
			wantUsed(t, n, "plan", fmt.Sprint("k", i), 2)
			wantUsed(t, n, "plan", fmt.Sprint("shared", i), 1)
			wantUsed(t, n, "other", fmt.Sprint("shared", i), 1)
		}
	})
}

// startHourlyQuota starts a lone node with the soft quota "plan", and the monthly quota "other".
func startHourlyQuota(t *testing.T, dir string, maxKeys int) *murmurate.Node {
	t.Helper()
	plan := named("plan", limiter.Limit{Algorithm: limiter.Quota, Count: 100, Period: time.Hour, Durable: true, Soft: true})
	plan.OnUnreachable = policy.Deny
	plan.KeepUsage = 24 * time.Hour
	return start(t, murmurate.Options{Alone: true, MaxKeys: maxKeys, DataDir: dir, Policies: policies(t, plan, monthlyPlan("other", true))})
}

// In each period, the flood first takes all free room, and then brings back its earlier keys.
func TestDurableFloodAcrossPeriods(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const maxKeys, customers = 200, 20
		dir := t.TempDir()
		n := startHourlyQuota(t, dir, maxKeys)
		wantKeysAdmitted(t, n, "plan", "customer", customers, customers)
		wantKeysAdmitted(t, n, "plan", "flood 0:", maxKeys, maxKeys-customers)
		for period := 1; period <= 4; period++ {
			time.Sleep(time.Hour + time.Minute) // the table frees a counter a little after its end
			if period%2 == 0 {
				testkit.Must(t, n.Close(t.Context()))
				n = startHourlyQuota(t, dir, maxKeys)
			}
			flood := 0
			for since := period; since >= 0; since-- {
				flood += checkKeys(t, n, "plan", fmt.Sprint("flood ", since, ":"), maxKeys)
			}
			if flood < maxKeys || flood > 2*maxKeys {
				t.Errorf("period %d: the flood has %d keys, want %d to %d", period, flood, maxKeys, 2*maxKeys)
			}
			wantKeysAdmitted(t, n, "plan", "customer", customers, customers)
			for i := range customers {
				wantRemaining(t, n, "plan", fmt.Sprint("customer", i), 99)
			}
			wantKeysAdmitted(t, n, "other", fmt.Sprint(period, ":"), 2, 2)
		}

		// A node of the same size can restore all that this one holds.
		var backup bytes.Buffer
		_, err := n.Backup(t.Context(), &backup)
		testkit.Must(t, err)
		testkit.Must(t, n.Close(t.Context()))
		n = startHourlyQuota(t, t.TempDir(), maxKeys)
		_, err = n.Restore(t.Context(), &backup, murmurate.RestoreOptions{})
		testkit.Must(t, err)
		wantRemaining(t, n, "plan", "customer0", 99)
	})
}

func TestEachPeriodHasRoomForOtherKeys(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const maxKeys = 100
		n := startHourlyQuota(t, t.TempDir(), maxKeys)
		for period := range 4 {
			wantKeysAdmitted(t, n, "plan", fmt.Sprint(period, ":"), maxKeys+10, maxKeys)
			time.Sleep(time.Hour + time.Minute) // the table frees a counter a little after its end
		}
	})
}
