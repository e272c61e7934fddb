package integration

import (
	"bytes"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

// billedPlan has a soft quota of 20 in each period, and the default keep_usage.
func billedPlan(period time.Duration) policy.Policy {
	p := listedPlan(period)
	p.KeepUsage = 0
	p.Limits[0].Count = 20
	return p
}

func monthlyPlanIn(zone string) policy.Policy {
	p := billedPlan(30 * 24 * time.Hour)
	p.Limits[0].Align = limiter.AlignCalendar
	p.Limits[0].Calendar = limiter.Month
	p.Limits[0].Zone = testkit.Value(time.LoadLocation(zone))
	return p
}

func renamedPlan(period time.Duration) policy.Policy {
	p := billedPlan(period)
	p.Limits[0].Name = "tokens"
	p.Limits[0].Counter = "calls"
	p.Limits[0].Unit = limiter.Tokens
	return p
}

func reloadAll(t *testing.T, c *testcluster.Cluster, p policy.Policy) {
	t.Helper()
	for _, n := range c.Nodes() {
		setPolicyMeaningIt(t, n, p)
	}
}

// restartAt keeps a cluster's only node down until a time in UTC, which is faster than running it for weeks.
func restartAt(c *testcluster.Cluster, dir, at string, p policy.Policy) *testcluster.Node {
	for _, n := range c.Nodes() {
		c.Kill(n.Name())
	}
	time.Sleep(time.Until(testkit.Value(time.Parse(time.DateTime, at))))
	n := c.Start("n1", testcluster.NodeOptions{DataDir: dir, Policies: []policy.Policy{p}})
	c.Await(time.Minute, "the restart", c.Agree)
	return n
}

// guideJob is the billing job of docs/guides/api-plans.md.
type guideJob struct {
	since  time.Time
	billed map[string]bool
	total  int64
}

func newGuideJob(since time.Time) *guideJob {
	return &guideJob{since: since, billed: make(map[string]bool)}
}

func (j *guideJob) finalRows(t *testing.T, n *testcluster.Node) []policy.UsageRow {
	t.Helper()
	page, err := n.ListUsage(t.Context(), policy.UsageQuery{Policy: "plan", EndedSince: j.since, OnlyExcess: true})
	testkit.Must(t, err)
	return slices.DeleteFunc(page.Rows, func(r policy.UsageRow) bool { return !r.Final })
}

// run bills what is new, and compares the total of all runs.
func (j *guideJob) run(t *testing.T, n *testcluster.Node, want int64) {
	t.Helper()
	for _, r := range j.finalRows(t, n) {
		if !j.billed[r.ID] {
			j.billed[r.ID] = true
			j.total += r.Excess
		}
	}
	if j.total != want {
		t.Fatalf("the job has billed %d, want %d", j.total, want)
	}
}

func sleepUntilFinal(period time.Duration) {
	sleepIntoNext(period)
	time.Sleep(6 * time.Second)
}

func TestClosedPeriodIsBilledOnceAfterItsLimitChanges(t *testing.T) {
	t.Parallel()
	const period = 30 * time.Second
	withListedPlan(t, 3, billedPlan(period), func(t *testing.T, c *testcluster.Cluster) {
		job := newGuideJob(time.Now())
		chargeCustomer(t, c.Nodes()[0], "acme", 80, false)
		sleepUntilFinal(period)
		job.run(t, c.Nodes()[0], 60)
		want := wantListed(t, c.Nodes()[0], previousUsage, "acme:80")[0]
		wantUnchanged := func(limitName string) {
			t.Helper()
			for _, n := range c.Nodes() {
				job.run(t, n, 60)
				q := policy.UsageQuery{EndedSince: want.End, LimitName: limitName}
				if got := wantListed(t, n, q, want.Key+":80")[0]; got != want {
					t.Fatalf("the row is %+v, and was %+v", got, want)
				}
			}
		}

		reloadAll(t, c, renamedPlan(period))
		chargeCustomer(t, c.Nodes()[0], "acme", 1, false)
		if open := wantListed(t, c.Nodes()[0], policy.UsageQuery{}, "acme:1?")[0]; open.Name != "tokens" || open.ID == want.ID {
			t.Errorf("the open period is %+v", open)
		}
		wantUnchanged("tokens")
		wantUnchanged("calls")
		wantListed(t, c.Nodes()[0], policy.UsageQuery{EndedSince: want.End.Add(time.Nanosecond)}, "")

		replaced := billedPlan(period)
		replaced.Limits[0].Name = "other"
		reloadAll(t, c, replaced)
		wantUnchanged("")

		// The policy then has no durable limit, and so cannot store keys either.
		replaced.Limits = []limiter.Limit{{Algorithm: limiter.FixedWindow, Count: 1, Period: time.Second}}
		replaced.StoreKeys = false
		reloadAll(t, c, replaced)
		want.Key = ""
		wantUnchanged("")
	})
}

func TestClosedPeriodKeepsItsTimeZone(t *testing.T) {
	t.Parallel()
	for zone, lateKey := range map[string]string{"America/New_York": "late:7?", "Asia/Tokyo": "late:7"} {
		t.Run(zone, func(t *testing.T) {
			withListedPlan(t, 0, monthlyPlanIn("UTC"), func(t *testing.T, c *testcluster.Cluster) {
				december := policy.UsageQuery{Period: "2000-12"}
				dir := t.TempDir()
				n := restartAt(c, dir, "2000-12-10 00:00:00", monthlyPlanIn("UTC"))
				chargeCustomer(t, n, "acme", 80, false)
				n = restartAt(c, dir, "2000-12-20 00:00:00", monthlyPlanIn(zone))
				chargeCustomer(t, n, "late", 7, false)
				time.Sleep(time.Minute) // until the new zone is stored for the idle key too
				wantListed(t, n, december, "acme:80? late:7?")
				wantListed(t, n, policy.UsageQuery{Period: "2000-11"}, "")

				n = restartAt(c, dir, "2001-01-01 01:00:00", monthlyPlanIn("America/Los_Angeles"))
				wantListed(t, n, december, "acme:80 "+lateKey)
			})
		})
	}
}

func TestClosedPeriodBeforeAShortOneIsBilled(t *testing.T) {
	t.Parallel()
	secondDay := monthlyPlanIn("UTC")
	secondDay.Limits[0].Anchor = 2
	for name, changed := range map[string]policy.Policy{"time zone": monthlyPlanIn("America/New_York"), "billing day": secondDay} {
		t.Run(name, func(t *testing.T) {
			withListedPlan(t, 0, monthlyPlanIn("UTC"), func(t *testing.T, c *testcluster.Cluster) {
				job := newGuideJob(time.Now())
				dir := t.TempDir()
				n := restartAt(c, dir, "2000-12-10 00:00:00", monthlyPlanIn("UTC"))
				chargeCustomer(t, n, "acme", 79, false)
				reloadAll(t, c, changed)
				chargeCustomer(t, n, "acme", 1, false)
				n = restartAt(c, dir, "2001-01-01 01:00:00", changed)
				chargeCustomer(t, n, "acme", 3, false)
				n = restartAt(c, dir, "2001-01-03 00:00:00", changed)
				wantListed(t, n, previousUsage, "acme:3") // the short period
				job.run(t, n, 60)
			})
		})
	}
}

func TestClosedPeriodKeepsARaisedRetention(t *testing.T) {
	t.Parallel()
	const period = 10 * time.Second
	brief := billedPlan(period)
	brief.KeepUsage = period
	withListedPlan(t, 2, brief, func(t *testing.T, c *testcluster.Cluster) {
		n := c.Nodes()[0]
		sleepIntoNext(period)
		first := policy.UsageQuery{Period: time.Now().Format(time.RFC3339)}
		chargeCustomer(t, n, "busy", 1, false)
		chargeCustomer(t, n, "idle", 2, false)
		sleepIntoNext(period)
		chargeCustomer(t, n, "busy", 3, false)
		raised := billedPlan(period)
		raised.KeepUsage = time.Hour
		reloadAll(t, c, raised)

		// The policy is missing for long enough that a sweep finds the periods beyond their first retention.
		other := billedPlan(period)
		other.Name = "other"
		reloadAll(t, c, other)
		time.Sleep(2 * time.Minute)
		if _, err := n.ListUsage(t.Context(), policy.UsageQuery{Policy: "plan"}); err == nil {
			t.Fatal("the policy is not missing")
		}
		var backup bytes.Buffer
		testkit.Value(n.Backup(t.Context(), &backup))
		reloadAll(t, c, brief)
		all := policy.UsageQuery{Period: policy.AllPeriods}
		want := wantListed(t, n, all, "busy:1 busy:3 idle:2")
		wantListed(t, n, first, "busy:1 idle:2")

		// Neither has a new cluster that retention, nor the limit's name.
		renamed := renamedPlan(period)
		renamed.KeepUsage = period
		fresh := c.Start("fresh", testcluster.NodeOptions{Join: []string{}, Policies: []policy.Policy{renamed}})
		testkit.Value(fresh.Restore(t.Context(), &backup, murmurate.RestoreOptions{}))
		if got := wantListed(t, fresh, all, "busy:1 busy:3 idle:2"); !slices.Equal(got, want) {
			t.Errorf("the restored rows are %+v, want %+v", got, want)
		}
	})
}

func TestClosedPeriodIsUnchangedByASecondReset(t *testing.T) {
	t.Parallel()
	const period = 10 * time.Second
	withListedPlan(t, 1, listedPlan(period), func(t *testing.T, c *testcluster.Cluster) {
		n := c.Nodes()[0]
		all := policy.UsageQuery{Period: policy.AllPeriods}
		sleepIntoNext(period)
		chargeCustomer(t, n, "acme", 80, false)
		chargeCustomer(t, n, "idle", 9, false)
		testkit.Must(t, n.ResetPolicy("plan"))
		chargeCustomer(t, n, "acme", 5, false)
		sleepUntilFinal(period)
		wantListed(t, n, all, "acme:5")

		testkit.Must(t, n.ResetPolicy("plan"))
		wantListed(t, n, all, "acme:5")
		var backup bytes.Buffer
		testkit.Value(n.Backup(t.Context(), &backup))
		n = c.Restart(n.Name())
		time.Sleep(2 * time.Minute) // until the earlier counters are deleted
		wantListed(t, n, all, "acme:5")

		fresh := c.Start("fresh", testcluster.NodeOptions{Join: []string{}})
		testkit.Value(fresh.Restore(t.Context(), &backup, murmurate.RestoreOptions{}))
		wantListed(t, fresh, all, "acme:5")
	})
}

// A billing job that listed the previous period is replaced by one that uses the IDs of rows. Seconds stand for days.
func TestClosedPeriodsAreBilledOnceAcrossTheSwitchOfJobs(t *testing.T) {
	t.Parallel()
	const period = 20 * time.Second
	plan := billedPlan(period)
	plan.KeepUsage = time.Hour
	withListedPlan(t, 1, plan, func(t *testing.T, c *testcluster.Cluster) {
		n := c.Nodes()[0]
		oldIdentity := func(r policy.UsageRow) string { return fmt.Sprint(r.Fingerprint, r.Name, r.End) }
		chargeCustomer(t, n, "ancient", 1020, false) // of which the old job no longer has a record
		sleepIntoNext(period)
		chargeCustomer(t, n, "billed", 120, false)
		unsettled := chargeCustomer(t, n, "unsettled", 25, true)
		sleepUntilFinal(period)
		billedByOldJob := make(map[string]bool)
		for _, r := range wantListed(t, n, previousUsage, "billed:120 unsettled:25?") {
			billedByOldJob[oldIdentity(r)] = r.Final
		}

		job := newGuideJob(time.Now().Add(-period / 2))
		testkit.Value(n.Settle(t.Context(), unsettled.Receipt, 30))
		for _, r := range job.finalRows(t, n) {
			job.billed[r.ID] = billedByOldJob[oldIdentity(r)]
		}
		job.run(t, n, 10)

		reloadAll(t, c, renamedPlan(period))
		chargeCustomer(t, n, "billed", 21, false)
		sleepUntilFinal(period)
		job.run(t, n, 11)
	})
}
