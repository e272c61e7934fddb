package compat

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

var (
	// february begins while the ledger is recorded.
	february = time.Date(2000, time.February, 1, 0, 0, 0, 0, time.UTC)
	// reopened is within the ten minutes for which the ID of a check is kept.
	reopened = february.Add(5 * time.Minute)

	savedOrder      = policy.Request{Policy: "prepaid", Key: "acme", Cost: 30, ID: "order-0123456789"}
	savedAdjustment = policy.Adjustment{Target: policy.Target{Policy: "prepaid", Key: "acme"}, Cost: -4, ID: "ticket-81"}
)

// One cluster ran across the end of a month. It left its directories as a crash does, a backup, and
// its directories after an orderly stop.
func TestSavedLedger(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	if *recordDir != "" {
		synctest.Test(t, recordLedger)
		return
	}
	for _, name := range []string{"ledger-crashed.zip", "ledger-stopped.zip"} {
		eachRecording(t, name, func(t *testing.T, file string) {
			time.Sleep(time.Until(reopened))
			dir := unzip(t, file)
			checkLedger(t, startConfigured(t, "testdata/billing.yaml", dir).Node("n2").Node, dir)
		})
	}
	eachRecording(t, "ledger.backup", func(t *testing.T, file string) {
		time.Sleep(time.Until(reopened))
		n := startConfigured(t, "testdata/billing.yaml", t.TempDir()).Node("n2").Node
		restore(t, n, file)
		receipts := unzip(t, filepath.Join(filepath.Dir(file), "ledger-stopped.zip"))
		checkLedger(t, n, receipts)
	})
}

func recordLedger(t *testing.T) {
	time.Sleep(time.Until(february) - time.Minute)
	dir := t.TempDir()
	c := startConfigured(t, "testdata/billing.yaml", dir)
	n := c.Node("n1").Node
	openReceipt := func(key string, cost int64) string {
		receipt := admit(t, n, policy.Request{Policy: "prepaid", Key: key, Cost: cost, Receipt: true}).Receipt
		testkit.Must(t, os.WriteFile(filepath.Join(dir, key), []byte(receipt), 0o644))
		return receipt
	}

	admit(t, n, policy.Request{Policy: "prepaid", Key: "acme", Cost: 120})
	admit(t, n, policy.Request{Policy: "prepaid", Key: "idle", Cost: 7})
	admit(t, n, policy.Request{Policy: "prepaid", Key: "erased", Cost: 8})
	admit(t, n, policy.Request{Policy: "quarterly", Key: "acme", Cost: 11})
	openReceipt("late", 40)

	time.Sleep(time.Until(february) + 10*time.Second)
	admit(t, n, savedOrder)
	testkit.Value(n.Adjust(t.Context(), savedAdjustment))
	testkit.Value(n.Erase(t.Context(), policy.Target{Policy: "prepaid", Key: "erased"}))
	openReceipt("spilled", 130)
	testkit.Value(n.Settle(t.Context(), openReceipt("settled", 5), 9))

	recordCluster(t, c, dir, "ledger")
}

// checkLedger checks closed periods, stored keys, IDs, and the receipts whose text is in the directory receipts.
func checkLedger(t *testing.T, n *murmurate.Node, receipts string) {
	t.Helper()
	wantRemaining(t, n, "quarterly", "acme", 900-11)
	if !admit(t, n, savedOrder).Repeated {
		t.Error("the ID of a check is forgotten")
	}
	if !testkit.Value(n.Adjust(t.Context(), savedAdjustment)).Repeated {
		t.Error("the ID of an adjustment is forgotten")
	}
	for key, cost := range map[string]int64{"late": 25, "spilled": 110, "settled": 9} {
		receipt := testkit.Value(os.ReadFile(filepath.Join(receipts, key)))
		_, err := n.Settle(t.Context(), string(receipt), cost)
		if err != nil {
			t.Errorf("settling the receipt of %s: %v", key, err)
		}
	}

	want := []string{
		"acme: 100 of 100 in January",
		"acme: 16 of 50 in its lifetime", // the adjustment has returned 4 credits
		"acme: 30 of 100 in February",
		"idle: 7 of 100 in January",
		"late: 25 of 100 in January",
		"settled: 9 of 100 in February",
		"spilled: 10 of 50 in its lifetime",
		"spilled: 100 of 100 in February",
	}
	got := usageRows(t, n, "prepaid")
	if !slices.Equal(got, want) {
		t.Errorf("the usage is\n%q, want\n%q", got, want)
	}

	// Users store the IDs of the rows that they have billed, so this one must never change.
	ended := testkit.Value(n.ListUsage(t.Context(), policy.UsageQuery{Policy: "prepaid", Key: "acme", EndedSince: february})).Rows
	if len(ended) != 1 || ended[0].ID != "eff33c503b6adcaefd262f56f33d1f8b" {
		t.Errorf("January is listed as %+v", ended)
	}
}

// usageRows describes a policy's usage in all periods, in sorted order.
func usageRows(t *testing.T, n *murmurate.Node, policyName string) (rows []string) {
	t.Helper()
	query := policy.UsageQuery{Policy: policyName, Period: policy.AllPeriods}
	for {
		page, err := n.ListUsage(t.Context(), query)
		testkit.Must(t, err)
		for _, row := range page.Rows {
			period := "its lifetime"
			if !row.Start.IsZero() {
				period = row.Start.UTC().Month().String()
			}
			rows = append(rows, fmt.Sprintf("%s: %d of %d in %s", row.Key, row.Used, row.Limit, period))
		}
		if page.NextCursor == "" {
			slices.Sort(rows)
			return rows
		}
		query.Cursor = page.NextCursor
	}
}

// The last of three nodes admitted calls from its share, and crashed before it could report them.
func TestSavedShares(t *testing.T) {
	t.Parallel()
	keys := []string{"a", "b", "c", "d", "e", "f"}
	if *recordDir != "" {
		var calls []policy.Request
		for _, key := range keys {
			calls = append(calls, policy.Request{Policy: "quarterly", Key: key, Cost: 3})
		}
		synctest.Test(t, func(t *testing.T) { recordShares(t, "testdata/billing.yaml", "shares.zip", calls) })
		return
	}
	eachRecording(t, "shares.zip", func(t *testing.T, file string) {
		n := startConfigured(t, "testdata/billing.yaml", unzip(t, file)).Node("n2").Node
		time.Sleep(15 * time.Second)
		for _, key := range keys {
			wantRemaining(t, n, "quarterly", key, 900-3)
		}
	})
}

// recordShares records three directories, of which one has calls that its node has admitted from its share.
func recordShares(t *testing.T, policies, name string, calls []policy.Request) {
	dir := t.TempDir()
	c := startConfigured(t, policies, dir)
	c.Kill("n2")
	c.Kill("n3")
	time.Sleep(5 * time.Second)
	for _, call := range calls {
		d, err := c.Node("n1").Check(t.Context(), call)
		if !d.Allowed || d.Source != limiter.SourceShare {
			t.Fatalf("%s was not admitted from a share: %+v, %v", call.Key, d, err)
		}
	}
	synctest.Wait()
	recordDirectory(t, dir, name)
}
