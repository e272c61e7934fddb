package integration

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/ring"
	"github.com/murmurate/murmurate/testcluster"
)

// listedPlan has a soft quota of 10 in each period.
func listedPlan(period time.Duration) policy.Policy {
	return policy.Policy{
		Name: "plan", Key: []string{"attr:customer"}, StoreKeys: true, KeepUsage: time.Hour,
		Limits: []limiter.Limit{{Name: "calls", Algorithm: limiter.Quota, Count: 10, Period: period, Durable: true, Soft: true}},
	}
}

func withListedPlan(t *testing.T, nodes int, p policy.Policy, test func(*testing.T, *testcluster.Cluster)) {
	t.Helper()
	testcluster.RunWith(t, nodes, testcluster.Options{Policies: []policy.Policy{p}, Disks: true}, test)
}

func sleepIntoNext(period time.Duration) {
	time.Sleep(time.Until(time.Now().Truncate(period).Add(period + 10*time.Millisecond)))
}

func chargeCustomer(t *testing.T, n *testcluster.Node, customer string, cost int64, receipt bool) policy.Decision {
	t.Helper()
	d, err := n.Check(t.Context(), policy.Request{Policy: "plan", Key: "attr:customer=" + customer, Cost: cost, Receipt: receipt})
	if !d.Allowed {
		t.Fatalf("%s is not admitted: %v", customer, err)
	}
	return d
}

// wantListed compares a list of one page. A row is key:used, followed by ? unless it is final.
func wantListed(t *testing.T, n *testcluster.Node, q policy.UsageQuery, want string) []policy.UsageRow {
	t.Helper()
	q.Policy = "plan"
	page, err := n.ListUsage(t.Context(), q)
	var rows []string
	for _, r := range page.Rows {
		text := fmt.Sprint(r.Key, ":", r.Used)
		if !r.Final {
			text += "?"
		}
		rows = append(rows, text)
	}
	if q.Key == "" && q.Sort == "" {
		slices.Sort(rows)
	}
	if got := strings.Join(rows, " "); err != nil || got != want || page.NextCursor != "" {
		t.Fatalf("%+v lists %q, want %q (%v)", q, got, want, err)
	}
	return page.Rows
}

var previousUsage = policy.UsageQuery{Period: policy.PreviousPeriod}

func TestUsageIsFinalOnceItsReceiptsAreSettled(t *testing.T) {
	t.Parallel()
	const period = 30 * time.Second
	withListedPlan(t, 3, listedPlan(period), func(t *testing.T, c *testcluster.Cluster) {
		n := c.Nodes()[0]
		sleepIntoNext(period)
		chargeCustomer(t, n, "a%26b", 14, false)
		idle := chargeCustomer(t, n, "idle", 5, true)
		busy := chargeCustomer(t, n, "busy", 6, true)
		chargeCustomer(t, n, "peeked", 1, false)
		peeked, err := n.Check(t.Context(), policy.Request{Policy: "plan", Key: "attr:customer=peeked", Cost: 4, Peek: true, Receipt: true})
		testkit.Must(t, err)
		wantListed(t, n, policy.UsageQuery{Sort: policy.SortByUsed, PageSize: 2}, "a&b:14? busy:6?")
		wantListed(t, n, previousUsage, "")

		sleepIntoNext(period)
		chargeCustomer(t, n, "busy", 1, false)
		wantListed(t, n, previousUsage, "a&b:14? busy:6? idle:5? peeked:1?")
		time.Sleep(6 * time.Second)
		wantListed(t, n, previousUsage, "a&b:14 busy:6? idle:5? peeked:1?")
		var backup bytes.Buffer
		_, err = n.Backup(t.Context(), &backup)
		testkit.Must(t, err)

		for _, d := range []policy.Decision{idle, busy, peeked, busy} {
			_, err := c.Nodes()[1].Settle(t.Context(), d.Receipt, 2)
			testkit.Must(t, err)
		}
		const settled = "a&b:14 busy:2 idle:2 peeked:3"
		wantListed(t, n, previousUsage, settled)
		wantListed(t, n, policy.UsageQuery{Key: "busy"}, "busy:2 busy:1?")
		over := wantListed(t, n, policy.UsageQuery{Period: policy.AllPeriods, OnlyExcess: true}, "a&b:14")[0]
		if over.Name != "calls" || over.Unit != "requests" || over.Limit != 10 || over.Excess != 4 || over.End.Sub(over.Start) != period {
			t.Errorf("the row is %+v", over)
		}
		wantListed(t, n, policy.UsageQuery{Key: over.Key}, "a&b:14")
		wantListed(t, n, policy.UsageQuery{Key: over.Fingerprint.String(), Period: over.Start.Format(time.RFC3339)}, "a&b:14")

		// Neither the estimates in a backup nor a reset of the policy nor a crash changes a closed period.
		_, err = n.Restore(t.Context(), &backup, murmurate.RestoreOptions{})
		testkit.Must(t, err)
		testkit.Must(t, n.ResetPolicy("plan"))
		c.Kill(c.Nodes()[2].Name())
		wantListed(t, n, previousUsage, settled)
		wantListed(t, n, policy.UsageQuery{}, "")
		chargeCustomer(t, n, "idle", 7, false)
		wantListed(t, n, policy.UsageQuery{Key: "idle"}, "idle:2 idle:7?")
	})
}

func TestUsageWaitsForTheShareOfAnAbsentNode(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	const period = 20 * time.Second
	withListedPlan(t, 3, listedPlan(period), func(t *testing.T, c *testcluster.Cluster) {
		nodes := c.Nodes()
		sleepIntoNext(period)
		chargeCustomer(t, nodes[0], "acme", 1, false)
		c.Cut([]string{nodes[0].Name(), nodes[1].Name()}, []string{nodes[2].Name()})
		time.Sleep(3 * time.Second)
		chargeCustomer(t, nodes[2], "acme", 2, false)
		chargeCustomer(t, nodes[2], "new", 4, false)
		if page, err := nodes[2].ListUsage(t.Context(), policy.UsageQuery{Policy: "plan"}); err == nil || errors.Is(err, policy.ErrInput) {
			t.Errorf("a node without a majority lists %+v (%v)", page, err)
		}

		sleepIntoNext(period)
		time.Sleep(6 * time.Second)
		all := policy.UsageQuery{Period: policy.AllPeriods}
		wantListed(t, nodes[0], all, "acme:1?")
		c.Heal()
		c.Await(time.Minute, "a final row", func() bool {
			page, _ := nodes[0].ListUsage(t.Context(), policy.UsageQuery{Policy: "plan", Key: "acme"})
			return len(page.Rows) > 0 && page.Rows[0].Final
		})
		wantListed(t, nodes[0], all, "acme:3 new:4")
	})
}

func TestUsagePagesHaveEachRowOnceWhileNodesAreReplaced(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	const period, customers = 20 * time.Second, 90
	withListedPlan(t, 3, listedPlan(period), func(t *testing.T, c *testcluster.Cluster) {
		sleepIntoNext(period)
		for i := range customers {
			chargeCustomer(t, c.Nodes()[0], fmt.Sprint(i), int64(i+1), false)
		}
		seen := make(map[string]int64)
		q := policy.UsageQuery{Policy: "plan", PageSize: customers / 3}
		for i := range 3 {
			page, err := c.Nodes()[1].ListUsage(t.Context(), q)
			testkit.Must(t, err)
			for _, r := range page.Rows {
				seen[r.Key] += r.Used
			}
			q.Cursor = page.NextCursor
			if i == 0 {
				sleepIntoNext(period) // the list stays with the period in which it began
				c.Start(c.FreshName(), testcluster.NodeOptions{})
			} else {
				c.Stop(c.Nodes()[0].Name())
			}
		}
		for i := range customers {
			if got := seen[fmt.Sprint(i)]; got != int64(i+1) || q.Cursor != "" {
				t.Fatalf("the rows of customer %d add up to %d, and the last cursor is %q", i, got, q.Cursor)
			}
		}
	})
}

func TestErasedUsageDoesNotComeBack(t *testing.T) {
	t.Parallel()
	const period = 5 * time.Second
	withListedPlan(t, 1, listedPlan(period), func(t *testing.T, c *testcluster.Cluster) {
		n := c.Nodes()[0]
		sleepIntoNext(period)
		closed := chargeCustomer(t, n, "acme", 1, true)
		sleepIntoNext(period)
		open := chargeCustomer(t, n, "acme", 1, true)
		chargeCustomer(t, n, "other", 3, false)
		time.Sleep(10 * time.Millisecond)
		for _, want := range []bool{true, false} {
			if found, err := n.Erase(t.Context(), policy.Target{Policy: "plan", Key: "acme"}); found != want || err != nil {
				t.Errorf("found is %v (%v)", found, err)
			}
		}
		time.Sleep(10 * time.Millisecond) // so that only the time of their checks is before the erasure
		for _, d := range []policy.Decision{closed, open} {
			_, err := n.Settle(t.Context(), d.Receipt, 9)
			testkit.Must(t, err)
		}
		wantListed(t, n, policy.UsageQuery{Period: policy.AllPeriods}, "other:3?")
	})
}

func TestUsageOutlastsChangesOfItsLimit(t *testing.T) {
	t.Parallel()
	withListedPlan(t, 1, listedPlan(time.Hour), func(t *testing.T, c *testcluster.Cluster) {
		n := c.Nodes()[0]
		change := func(edit func(*policy.Policy), want string) policy.UsageRow {
			p := listedPlan(time.Hour)
			edit(&p)
			setPolicyMeaningIt(t, n, p)
			return wantListed(t, n, policy.UsageQuery{}, want)[0]
		}
		chargeCustomer(t, n, "acme", 12, false)
		if r := change(func(p *policy.Policy) { p.Limits[0].Count = 50 }, "acme:12?"); r.Limit != 10 {
			t.Errorf("before the next check, the row is %+v", r)
		}
		chargeCustomer(t, n, "acme", 1, false)
		if r := change(func(p *policy.Policy) { p.Limits[0].Period *= 2 }, "acme:13?"); r.Name != "calls" || r.Limit != 50 {
			t.Errorf("with another period, the row is %+v", r)
		}
		if r := change(func(p *policy.Policy) { p.Limits[0].Name = "new" }, "acme:13?"); r.Name != "calls" {
			t.Errorf("without its limit, the row is %+v", r)
		}
		change(func(p *policy.Policy) { p.StoreKeys = false }, ":13?")
	})
}

func TestBadUsageQueriesSayWhatToChange(t *testing.T) {
	t.Parallel()
	withListedPlan(t, 1, listedPlan(time.Hour), func(t *testing.T, c *testcluster.Cluster) {
		n := c.Nodes()[0]
		chargeCustomer(t, n, "a", 1, false)
		chargeCustomer(t, n, "b", 1, false)
		first, err := n.ListUsage(t.Context(), policy.UsageQuery{Policy: "plan", PageSize: 1})
		testkit.Must(t, err)
		time.Sleep(3 * time.Minute)
		for q, want := range map[policy.UsageQuery]string{
			{Period: "last month"}:                         "period: must be current, previous",
			{Period: "2000-02-30"}:                         "period: must be current, previous",
			{Period: "9999-01"}:                            "period: must be in the years",
			{Period: "1999-01"}:                            "keep_usage",
			{Cursor: "!"}:                                  "cursor: is not from this list",
			{Cursor: first.NextCursor[1:]}:                 "cursor: is not from this list",
			{Cursor: first.NextCursor, Period: "previous"}: "cursor: is not from this list",
			{Cursor: first.NextCursor}:                     "cursor: has expired",
			{EndedSince: time.Unix(-1e9, 0)}:               "ended_since: must be in the years",
			{EndedSince: time.Now(), Period: "previous"}:   "leave the period out",
			{PageSize: -1}:                                 "page_size: must be 1 to 10000",
			{Sort: "key"}:                                  "sort: must be used or percent",
			{LimitName: "cals"}:                            "(calls)",
			{Key: "fp:12"}:                                 "key: ",
		} {
			q.Policy = "plan"
			if _, err := n.ListUsage(t.Context(), q); !errors.Is(err, policy.ErrInput) || !strings.Contains(err.Error(), want) {
				t.Errorf("%+v: %v, want %q", q, err, want)
			}
		}
	})
}

func TestSlowUsagePageEndsEarlyWithACursor(t *testing.T) {
	if ring.Partitions < 1000 {
		t.Skip("a page reads a small ring in too few steps to be slow")
	}
	t.Parallel()
	withListedPlan(t, 2, listedPlan(time.Hour), func(t *testing.T, c *testcluster.Cluster) {
		const customers = 40
		n := c.Nodes()[0]
		for i := range customers {
			chargeCustomer(t, n, fmt.Sprint(i), 1, false)
		}
		c.Delay(200*time.Millisecond, 0)
		time.Sleep(15 * time.Second) // for the sessions to adapt
		var pages, rows int
		for q := (policy.UsageQuery{Policy: "plan"}); pages == 0 || q.Cursor != ""; pages++ {
			page, err := n.ListUsage(t.Context(), q)
			testkit.Must(t, err)
			rows += len(page.Rows)
			q.Cursor = page.NextCursor
		}
		if pages < 2 || rows != customers {
			t.Errorf("got %d rows in %d pages", rows, pages)
		}
	})
}
