package integration

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/internal/node"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

// resetter is a node of a test cluster, or any other.
type resetter interface {
	Policies() *policy.Set
	ResetTarget(ctx context.Context, t policy.Target) (policy.Counters, error)
}

// resetAtOnce clears all counters of a key in one call, as the first step of an erasure does.
func resetAtOnce(ctx context.Context, n *murmurate.Node, policyName, key string) (policy.Decision, error) {
	return (*node.Node)(n).Engine().ResetEverything(ctx, &policy.Target{Policy: policyName, Key: key})
}

// resetByName resets each limit of a key by its name, and so also deletes durable and billed usage.
func resetByName(ctx context.Context, n resetter, policyName, key string) (policy.Decision, error) {
	p, err := n.Policies().Policy(policyName)
	if err != nil {
		return policy.Decision{}, err
	}
	var after policy.Counters
	for _, l := range p.Limits {
		target := policy.Target{Policy: policyName, Key: key, Limit: l.Name}
		if l.Name == "" {
			target.Limit = policyName
		}
		if after, err = n.ResetTarget(ctx, target); err != nil {
			break
		}
	}
	return after.Decision, err
}

func dailyPlan() policy.Policy {
	p := billedPlan(24 * time.Hour)
	p.Limits[0].Align = limiter.AlignCalendar
	p.Limits[0].Calendar = limiter.Day
	return p
}

func januaryDay(day int) time.Time { return time.Date(2000, time.January, day, 0, 0, 0, 0, time.UTC) }

// listAll reads a list in pages of one row, and returns its total and the CompleteSince of its last page.
func listAll(t *testing.T, n *testcluster.Node, q policy.UsageQuery) (total int64, completeSince time.Time) {
	t.Helper()
	q.Policy = "plan"
	q.PageSize = max(q.PageSize, 1)
	for {
		page, err := n.ListUsage(t.Context(), q)
		testkit.Must(t, err)
		for _, r := range page.Rows {
			total += r.Used
		}
		if page.NextCursor == "" {
			return total, page.CompleteSince
		}
		q.Cursor = page.NextCursor
	}
}

func wantBill(t *testing.T, n *testcluster.Node, q policy.UsageQuery, total int64, completeSince time.Time) {
	t.Helper()
	if got, since := listAll(t, n, q); got != total || !since.Equal(completeSince) {
		t.Errorf("%+v lists %d, complete since %v; want %d and %v", q, got, since, total, completeSince)
	}
}

func TestSoftDailyQuotaIsKeptFor400Days(t *testing.T) {
	t.Parallel()
	withListedPlan(t, 0, dailyPlan(), func(t *testing.T, c *testcluster.Cluster) {
		dir := t.TempDir()
		for _, day := range []string{"02", "03", "05", "30"} {
			chargeCustomer(t, restartAt(c, dir, "2000-01-"+day+" 12:00:00", dailyPlan()), "acme", 5, false)
		}
		sinceStart := policy.UsageQuery{EndedSince: januaryDay(1)}
		wantBill(t, restartAt(c, dir, "2000-02-01 12:00:00", dailyPlan()), sinceStart, 20, time.Time{})

		// That is 400 days after noon of 4 January.
		n := restartAt(c, dir, "2001-02-07 12:00:00", dailyPlan())
		wantBill(t, n, sinceStart, 10, januaryDay(5))
		wantBill(t, n, policy.UsageQuery{Period: policy.AllPeriods}, 10, januaryDay(5))
		wantBill(t, n, policy.UsageQuery{EndedSince: januaryDay(5)}, 10, time.Time{})
		wantBill(t, n, policy.UsageQuery{Key: "acme"}, 10, time.Time{})
	})
}

// A quota that is not billed has the retention that every limit had in release 0.7.
func TestListReportsPeriodsDroppedBeforeTheLongerRetention(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	const period = time.Minute
	hard := billedPlan(period)
	hard.Limits[0].Soft = false
	withListedPlan(t, 2, hard, func(t *testing.T, c *testcluster.Cluster) {
		n := c.Nodes()[0]
		sleepIntoNext(period)
		start := time.Now().Truncate(period)
		for range 5 {
			chargeCustomer(t, n, "acme", 1, false)
			sleepIntoNext(period)
		}
		sinceStart := policy.UsageQuery{EndedSince: start}
		wantBill(t, n, sinceStart, 1, time.Time{})

		time.Sleep(45 * time.Second)
		reloadAll(t, c, billedPlan(period))
		time.Sleep(5 * time.Second)
		wantBill(t, n, sinceStart, 2, start.Add(4*period))
		wantBill(t, n, policy.UsageQuery{Period: start.Format(time.RFC3339)}, 0, start.Add(4*period))
		wantBill(t, n, policy.UsageQuery{EndedSince: start.Add(4 * period)}, 2, time.Time{})
	})
}

func TestListReportsShortPeriodsBeyondTheirNumber(t *testing.T) {
	t.Parallel()
	const period = 100 * time.Millisecond
	withListedPlan(t, 1, billedPlan(period), func(t *testing.T, c *testcluster.Cluster) {
		n := c.Nodes()[0]
		sleepIntoNext(period)
		start := time.Now().Truncate(period)
		for i := range 1010 {
			chargeCustomer(t, n, "busy", 1, false)
			if i%100 == 0 {
				chargeCustomer(t, n, "rare", 1, false)
			}
			sleepIntoNext(period)
		}
		wantBill(t, n, policy.UsageQuery{EndedSince: start, PageSize: 600}, 1001+11, start.Add(10*period))
		wantBill(t, n, policy.UsageQuery{EndedSince: start, PageSize: 600, Key: "rare"}, 11, time.Time{})
	})
}

func TestResetLeavesBilledUsageUnlessItIsNamed(t *testing.T) {
	t.Parallel()
	// The tier shares the counter of calls with the other keys, but only it is billed.
	plan := dailyPlan()
	plan.Tiers = policy.Tiers{By: "attr:plan", Sets: []policy.TierSet{{Name: "pro", Limits: slices.Clone(plan.Limits)}}}
	plan.Limits[0].Soft = false
	plan.Limits[0].Durable = false
	plan.Limits = append(plan.Limits, limiter.Limit{Name: "rate", Algorithm: limiter.FixedWindow, Count: 10_000, Period: time.Hour})
	only := dailyPlan()
	only.Name = "only"
	o := testcluster.Options{Policies: []policy.Policy{plan, only}, Disks: true}
	testcluster.RunWith(t, 3, o, func(t *testing.T, c *testcluster.Cluster) {
		n, ctx := c.Nodes()[0], t.Context()
		pro := policy.Request{Policy: "plan", Key: "attr:customer=acme", Tier: "pro", Cost: 7727}
		other := policy.Request{Policy: "only", Key: "attr:customer=acme", Cost: 30}
		for _, r := range []policy.Request{pro, other} {
			testkit.Value(n.Check(ctx, r))
			testkit.Value(n.Pause(ctx, r, time.Hour))
		}

		after := testkit.Value(n.ResetTarget(ctx, policy.Target{Policy: "plan", Key: "acme"}))
		if !slices.Equal(after.Kept, []string{"calls"}) || len(after.Cleared) > 0 {
			t.Errorf("the reset has kept %v and cleared %v", after.Kept, after.Cleared)
		}
		wantListed(t, n, policy.UsageQuery{}, "acme:7727?")
		testkit.Value(n.Reset(ctx, "only", "acme")) // it ends the pause
		if _, err := n.Reset(ctx, "only", "acme"); !errors.Is(err, policy.ErrInput) {
			t.Errorf("a reset without a counter to clear: %v", err)
		}
		for _, r := range []policy.Request{pro, other} {
			if d, err := n.Check(ctx, r); !d.Allowed {
				t.Errorf("%s denies after the reset: %+v, %v", r.Policy, d, err)
			}
		}

		testkit.Value(n.Pause(ctx, other, time.Hour))
		after = testkit.Value(n.ResetTarget(ctx, policy.Target{Policy: "only", Key: "acme", Limit: "calls"}))
		if got := fmt.Sprint(after.Cleared); got != "[{calls requests 60}]" {
			t.Errorf("the named reset has cleared %s", got)
		}
		wantUsed(t, n, "only", other.Key, 0)

		testkit.Value(n.Erase(ctx, policy.Target{Policy: "plan", Key: "acme"}))
		wantListed(t, n, policy.UsageQuery{}, "")
	})
}
