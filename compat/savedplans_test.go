package compat

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/config"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

const (
	// budget is the limit of the policy llm, in millionths of a dollar.
	budget = 10_500_000
	// estimate is the price of the million input tokens that the open receipt was issued for.
	estimate = 150_000
)

// periods each have 7 of 100 units used. Virtual time starts on Saturday, 1 January 2000.
var periods = []struct {
	request policy.Request
	ends    string // in UTC
}{
	{policy.Request{Policy: "billing", Key: "default-day"}, "2000-01-15 08:00:00"},
	{policy.Request{Policy: "billing", Key: "own-day", Attributes: attribute("day", "20")}, "2000-01-20 08:00:00"},
	{policy.Request{Policy: "weekly", Key: "k"}, "2000-01-05 00:00:00"},
	// The tier inherits the anchor and the time zone of its policy's limit.
	{policy.Request{Policy: "tiered", Key: "k", Tier: "pro"}, "2000-01-14 23:00:00"},
}

func attribute(name, value string) policy.Values {
	return policy.Values{Attrs: map[string]string{name: value}}
}

// One cluster left its directories as a crash does, a backup, and its directories after an orderly stop.
func TestSavedPlans(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	if *recordDir != "" {
		synctest.Test(t, recordPlans)
		return
	}
	eachRecording(t, "plans-crashed.zip", func(t *testing.T, file string) {
		dir := unzip(t, file)
		n := startConfigured(t, "testdata/plans.yaml", dir).Node("n2").Node
		checkPlans(t, n, file)
		checkPricedReceipt(t, n, dir)
	})
	eachRecording(t, "plans-stopped.zip", func(t *testing.T, file string) {
		dir := unzip(t, file)
		n := startConfigured(t, "testdata/plans.yaml", dir).Node("n2").Node
		checkPlans(t, n, file)
		checkPricedReceipt(t, n, dir)
		checkPauseAndBan(t, n)
	})
	eachRecording(t, "plans.backup", func(t *testing.T, file string) {
		n := startConfigured(t, "testdata/plans.yaml", t.TempDir()).Node("n2").Node
		restore(t, n, file)
		checkPlans(t, n, file)
	})
}

// sampledRecordings returns the named recording of every release in the full run, and of one in the quick run.
func sampledRecordings(t *testing.T, name string) []string {
	t.Helper()
	files := recordings(t, name)
	return testkit.Pick(t, files[:1], files)
}

// eachRecording runs check for each of the sampled recordings, on virtual time after the downtime.
func eachRecording(t *testing.T, name string, check func(t *testing.T, file string)) {
	for _, file := range sampledRecordings(t, name) {
		t.Run(file, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				time.Sleep(downtime)
				check(t, file)
			})
		})
	}
}

func restore(t *testing.T, n *murmurate.Node, file string) {
	t.Helper()
	backup := bytes.NewReader(testkit.Value(os.ReadFile(file)))
	report, err := n.Restore(t.Context(), backup, murmurate.RestoreOptions{})
	if err != nil || len(report.Warnings) > 0 {
		t.Fatalf("restoring: %+v, %v", report, err)
	}
}

// startConfigured loads its policies from a file, because a release that reads the same file
// differently can lose counts too.
func startConfigured(t *testing.T, file, dir string) *testcluster.Cluster {
	t.Helper()
	settings, err := config.Load(config.Source{File: file, Flags: map[string]any{"node.data_dir": dir}})
	testkit.Must(t, err)
	set, err := settings.PolicySet()
	testkit.Must(t, err)
	c := testcluster.New(t, testcluster.Options{Policies: set.Policies()})
	startNodes(c, dir, nodeNames)
	return c
}

func recordPlans(t *testing.T) {
	dir := t.TempDir()
	c := startConfigured(t, "testdata/plans.yaml", dir)
	n := c.Node("n1").Node

	spend(t, n, 6_000_001)
	priced := admit(t, n, policy.Request{
		Policy: "llm", Key: "priced", Attributes: attribute("model", "small"), Costs: &policy.Costs{"input_tokens": 1_000_000}, Receipt: true,
	})
	testkit.Must(t, os.WriteFile(filepath.Join(dir, "receipt"), []byte(priced.Receipt), 0o644))
	admit(t, n, policy.Request{Policy: "included", Key: "k", Cost: 24})
	for _, p := range periods {
		p.request.Cost = 7
		admit(t, n, p.request)
	}

	credits := func(count int64) []limiter.Limit {
		limit := testkit.Value(n.Policies().Policy("credits")).Limits[0]
		limit.Count = count
		return []limiter.Limit{limit}
	}
	testkit.Value(n.SetOverride("credits", "k", policy.Override{Limits: credits(200), Note: "contract"}, 0))
	testkit.Value(n.SetOverride("credits", "k", policy.Override{Limits: credits(500), Layer: true}, 48*time.Hour))
	admit(t, n, policy.Request{Policy: "credits", Key: "k", Cost: 150})

	testkit.Value(n.Pause(t.Context(), policy.Request{Policy: "credits", Key: "paused"}, time.Hour))
	offend(t, n)

	recordCluster(t, c, dir, "plans")
}

// recordCluster writes PREFIX-crashed.zip and PREFIX.backup, stops the nodes, and writes PREFIX-stopped.zip.
func recordCluster(t *testing.T, c *testcluster.Cluster, dir, prefix string) {
	t.Helper()
	synctest.Sleep(5 * time.Second)
	recordDirectory(t, dir, prefix+"-crashed.zip")

	var backup bytes.Buffer
	testkit.Value(c.Node("n1").Backup(t.Context(), &backup))
	testkit.Must(t, os.WriteFile(filepath.Join(*recordDir, prefix+".backup"), backup.Bytes(), 0o644))

	for _, name := range nodeNames {
		c.Stop(name)
	}
	recordDirectory(t, dir, prefix+"-stopped.zip")
}

// spend charges a budget, and returns the thresholds that it has crossed.
func spend(t *testing.T, n *murmurate.Node, amount policy.Amount) []int {
	t.Helper()
	costs := policy.Costs{}.WithAmount("usd", amount)
	d := admit(t, n, policy.Request{Policy: "llm", Key: "k", Costs: &costs})
	return d.Limits[0].Thresholds()
}

// offend exceeds the limit of the policy probes, and returns the length of the ban.
func offend(t *testing.T, n *murmurate.Node) time.Duration {
	t.Helper()
	admit(t, n, policy.Request{Policy: "probes", Key: "k"})
	return testkit.Value(n.Allow(t.Context(), "probes", "k")).RetryAfter
}

// checkPlans checks what is durable: money, thresholds, excess, periods and layers.
func checkPlans(t *testing.T, n *murmurate.Node, recording string) {
	t.Helper()
	wantRemaining(t, n, "llm", "priced", budget-estimate)
	wantRemaining(t, n, "llm", "k", budget-6_000_001)
	crossed := spend(t, n, budget-6_000_001)
	if !slices.Equal(crossed, []int{100}) {
		t.Errorf("the rest of the budget crosses %v, want only 100%%, since 50%% was reported before", crossed)
	}

	soft := admit(t, n, policy.Request{Policy: "included", Key: "k"}).Limits[0]
	if soft.Excess != 5 {
		t.Errorf("the 25th of 20 images gives an excess of %d, want 5", soft.Excess)
	}

	for _, p := range periods {
		if p.request.Tier != "" && filepath.Base(filepath.Dir(recording)) == "0464bef" {
			p.ends = "2000-02-01 00:00:00" // in 0.3 a tier inherited neither, and its open period keeps its end
		}
		d := admit(t, n, p.request)
		ends := time.Now().Add(d.ResetAfter).Round(time.Minute).UTC().Format(time.DateTime)
		if d.Remaining != 92 || ends != p.ends {
			t.Errorf("%s of %s has %d left until %s, want 92 until %s", p.request.Policy, p.request.Key, d.Remaining, ends, p.ends)
		}
	}

	wantRemaining(t, n, "credits", "k", 500-150)
	testkit.Value(n.RemoveOverrideLayer(policy.Target{Policy: "credits", Key: "k"}))
	wantRemaining(t, n, "credits", "k", 200-150)
	beneath, _, err := n.Override("credits", "k")
	if err != nil || beneath.Override.Note != "contract" {
		t.Errorf("the override beneath the layer is %+v (%v), want its note", beneath, err)
	}
}

// checkPricedReceipt checks that a receipt still has its estimate and the prices of its model.
func checkPricedReceipt(t *testing.T, n *murmurate.Node, dir string) {
	t.Helper()
	receipt := string(testkit.Value(os.ReadFile(filepath.Join(dir, "receipt"))))
	_, err := n.SettleCosts(t.Context(), receipt, policy.Costs{"output_tokens": 1_000_000})
	testkit.Must(t, err)
	wantRemaining(t, n, "llm", "priced", budget-estimate-600_000)
}

func checkPauseAndBan(t *testing.T, n *murmurate.Node) {
	t.Helper()
	pause := testkit.Value(n.Allow(t.Context(), "credits", "paused")).RetryAfter
	if pause.Round(5*time.Minute) != time.Hour-downtime {
		t.Errorf("the pause ends in %v, want %v", pause, time.Hour-downtime)
	}
	ban := offend(t, n)
	if ban.Round(time.Minute) != 5*time.Hour {
		t.Errorf("the second ban lasts %v, want 5h", ban)
	}
}
