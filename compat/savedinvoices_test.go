package compat

import (
	"bytes"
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

// largeCost does not fit one entry of an encoded sliding log.
const largeCost = 200_000

// subscribed has a billing cycle, whose quarter runs from 30 November 1999 to 29 February 2000.
var subscribed = policy.Request{Policy: "subscription", Key: "acme", Attributes: attribute("since", "1999-08-31T09:30:15Z"), Cost: 7}

// One cluster ran across the end of a month, while customers changed their plans. It left its directories
// as a crash does, a backup, and its directories after an orderly stop.
func TestSavedInvoices(t *testing.T) {
	t.Parallel()
	if *recordDir != "" {
		synctest.Test(t, recordInvoices)
		return
	}
	start := func(t *testing.T, dir string) *murmurate.Node {
		time.Sleep(time.Until(reopened))
		return startConfigured(t, invoicePolicies, dir).Node("n2").Node
	}
	eachRecording(t, "invoices-crashed.zip", func(t *testing.T, file string) {
		dir := unzip(t, file)
		checkInvoices(t, start(t, dir), dir)
	})
	eachRecording(t, "invoices-stopped.zip", func(t *testing.T, file string) {
		dir := unzip(t, file)
		n := start(t, dir)
		checkInvoices(t, n, dir)
		wantRemaining(t, n, "log", "k", 1_000_000-largeCost)
	})
	eachRecording(t, "invoices.backup", func(t *testing.T, file string) {
		n := start(t, t.TempDir())
		backup := bytes.NewReader(testkit.Value(os.ReadFile(file)))
		testkit.Value(n.Restore(t.Context(), backup, murmurate.RestoreOptions{})) // it warns of the renamed limit
		receipts := unzip(t, filepath.Join(filepath.Dir(file), "invoices-stopped.zip"))
		checkInvoices(t, n, receipts)
	})
}

func recordInvoices(t *testing.T) {
	// Later, only the stored description of the policy renamed has this name and unit.
	policies := testkit.Value(os.ReadFile(invoicePolicies))
	policies = bytes.ReplaceAll(policies, []byte("pictures"), []byte("images"))
	file := filepath.Join(t.TempDir(), "policies.yaml")
	testkit.Must(t, os.WriteFile(file, policies, 0o644))

	time.Sleep(time.Until(february) - time.Minute)
	dir := t.TempDir()
	c := startConfigured(t, file, dir)
	n := c.Node("n1").Node
	use := func(r policy.Request) policy.Decision {
		time.Sleep(time.Second) // a chronology orders checks by their time
		return admit(t, n, r)
	}
	openReceipt := func(r policy.Request) {
		r.Receipt = true
		receipt := use(r).Receipt
		testkit.Must(t, os.WriteFile(filepath.Join(dir, r.Policy), []byte(receipt), 0o644))
	}

	use(policy.Request{Policy: "metered", Key: "acme", Tier: "pro", Cost: 80})
	use(policy.Request{Policy: "metered", Key: "acme", Cost: 3})
	use(policy.Request{Policy: "renamed", Key: "acme", Cost: 6})
	use(policy.Request{Policy: "renewed", Key: "cleared", Cost: 9})
	testkit.Must(t, n.ResetPolicy("renewed"))
	use(policy.Request{Policy: "renewed", Key: "acme", Cost: 5})

	time.Sleep(time.Until(february) + 10*time.Second)
	testkit.Must(t, n.ResetPolicy("renewed"))
	use(policy.Request{Policy: "metered", Key: "acme", Cost: 1})
	openReceipt(policy.Request{Policy: "metered", Key: "acme", Tier: "pro", Cost: 5})
	use(policy.Request{Policy: "metered", Key: "acme", Cost: 2})
	openReceipt(policy.Request{Policy: "prepaid", Key: "acme", Cost: 70})
	openReceipt(subscribed)
	use(policy.Request{Policy: "log", Key: "k", Cost: largeCost})
	testkit.Value(n.SetOverride("inline:login", "thief", policy.Override{Blocked: true}, 0))

	recordCluster(t, c, dir, "invoices")
}

// checkInvoices settles the receipts whose text is in the directory receipts, and checks what would be billed.
func checkInvoices(t *testing.T, n *murmurate.Node, receipts string) {
	t.Helper()
	for policyName, cost := range map[string]int64{"metered": 60, "prepaid": 30, "subscription": 4} {
		receipt := testkit.Value(os.ReadFile(filepath.Join(receipts, policyName)))
		_, err := n.Settle(t.Context(), string(receipt), cost)
		if err != nil {
			t.Errorf("settling the receipt of %s: %v", policyName, err)
		}
	}

	// Only the chronologies show that the tier covered most of this, and only the receipt names its step.
	wantInvoice(t, n, "metered",
		"acme, month: 63 requests, 2 in excess, until Mar  1 00:00:00",
		"acme, month: 83 requests, 3 in excess, until Feb  1 00:00:00")
	wantInvoice(t, n, "prepaid",
		"acme, credits: 10 requests, 0 in excess",
		"acme, month: 20 requests, 0 in excess, until Mar  1 00:00:00")
	wantInvoice(t, n, "subscription", "acme, quarter: 4 requests, 0 in excess, until Feb 29 09:30:15")
	wantInvoice(t, n, "renamed", "acme, images: 6 images, 0 in excess, until Feb  1 00:00:00")
	// The second reset alone would leave the January of the key that the first one cleared.
	wantInvoice(t, n, "renewed", "acme, month: 5 requests, 0 in excess, until Feb  1 00:00:00")

	o, _, err := n.Override("inline:login", "thief")
	if err != nil || !o.Override.Blocked {
		t.Errorf("the override of a one-line limit is %+v (%v), want it blocked", o, err)
	}
}

// wantInvoice checks a policy's usage in all periods. want is sorted.
func wantInvoice(t *testing.T, n *murmurate.Node, policyName string, want ...string) {
	t.Helper()
	page, err := n.ListUsage(t.Context(), policy.UsageQuery{Policy: policyName, Period: policy.AllPeriods})
	testkit.Must(t, err)
	var got []string
	for _, row := range page.Rows {
		line := fmt.Sprintf("%s, %s: %d %s, %d in excess", row.Key, row.Name, row.Used, row.Unit, row.Excess)
		if !row.End.IsZero() {
			line += ", until " + row.End.UTC().Format(time.Stamp)
		}
		got = append(got, line)
	}
	slices.Sort(got)
	if !slices.Equal(got, want) {
		t.Errorf("the usage of %s is\n%q, want\n%q", policyName, got, want)
	}
}

// A node admitted a call with a billing cycle from its share, and crashed before it could report it.
func TestSavedShareOfACycle(t *testing.T) {
	t.Parallel()
	if *recordDir != "" {
		synctest.Test(t, func(t *testing.T) {
			recordShares(t, invoicePolicies, "cycle-share.zip", []policy.Request{subscribed})
		})
		return
	}
	eachRecording(t, "cycle-share.zip", func(t *testing.T, file string) {
		n := startConfigured(t, invoicePolicies, unzip(t, file)).Node("n2").Node
		time.Sleep(15 * time.Second)
		wantInvoice(t, n, "subscription", "acme, quarter: 7 requests, 0 in excess, until Feb 29 09:30:15")
	})
}

// A full node can forget a counter from its snapshot only if it reads the counter's label.
func TestSavedLabels(t *testing.T) {
	t.Parallel()
	const maxKeys = 2000
	limits := []limiter.Limit{ordinary["window"]}
	policies := testkit.Value(policy.NewSet(policy.Policy{Name: "saved", Limits: limits}, policy.Policy{Name: "later", Limits: limits}))
	fill := func(t *testing.T, dir, policyName string) (forgotten map[string]uint64) {
		n, err := murmurate.Start(t.Context(), murmurate.Options{Name: "n1", Alone: true, Policies: policies, DataDir: dir, MaxKeys: maxKeys})
		testkit.Must(t, err)
		defer func() { testkit.Must(t, n.Close(t.Context())) }()
		for i := range maxKeys * 3 / 4 {
			admit(t, n, policy.Request{Policy: policyName, Key: fmt.Sprint(i)})
		}
		return n.Forgotten()
	}
	if *recordDir != "" {
		synctest.Test(t, func(t *testing.T) {
			dir := t.TempDir()
			fill(t, dir, "saved")
			recordDirectory(t, dir, "labels.zip")
		})
		return
	}
	eachRecording(t, "labels.zip", func(t *testing.T, file string) {
		forgotten := fill(t, unzip(t, file), "later")
		if forgotten["saved"] == 0 {
			t.Errorf("the node has forgotten %v, want some counters of the policy saved", forgotten)
		}
	})
}
