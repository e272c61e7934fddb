package compat

import (
	"bytes"
	"context"
	"net/netip"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

// downtime is shorter than the hour for which a receipt is valid.
const downtime = 40 * time.Minute

var (
	// ordinary limits are not durable, and restore nothing during the downtime.
	ordinary = map[string]limiter.Limit{
		"bucket":  {Algorithm: limiter.TokenBucket, Count: 1, Period: 24 * time.Hour, Burst: 100},
		"window":  {Algorithm: limiter.FixedWindow, Count: 100, Period: 24 * time.Hour, Align: limiter.AlignFirst},
		"sliding": {Algorithm: limiter.SlidingWindow, Count: 100, Period: 24 * time.Hour},
		"log":     {Algorithm: limiter.SlidingLog, Count: 100, Period: 24 * time.Hour},
	}
	blockedNetwork = policy.Target{Policy: "renewed", Network: netip.MustParsePrefix("198.51.100.0/24")}
)

func savedPolicies() []policy.Policy {
	policies := []policy.Policy{
		plan,
		{Name: "renewed", Limits: []limiter.Limit{monthly(100)}},
		{Name: "login", Limits: []limiter.Limit{limiter.PerMinute(1)}, Cooldown: policy.Cooldown{For: 2 * time.Hour}},
		{Name: "slots", Limits: []limiter.Limit{{Algorithm: limiter.Concurrency, Count: 3, Period: time.Hour}}},
	}
	for name, limit := range ordinary {
		policies = append(policies, policy.Policy{Name: name, Limits: []limiter.Limit{limit}})
	}
	return policies
}

// Three nodes stopped in turn, so n3 saved every counter. They come back under new names.
func TestOrderlyStop(t *testing.T) {
	t.Parallel()
	if *recordDir != "" {
		synctest.Test(t, recordOrderlyStop)
		return
	}
	for _, file := range sampledRecordings(t, "stopped.zip") {
		dir := unzip(t, file)
		read := func(name string) string {
			content, err := os.ReadFile(filepath.Join(dir, name))
			testkit.Must(t, err)
			return string(content)
		}
		read("n3/murmurate.snapshot")
		synctest.Test(t, func(t *testing.T) {
			time.Sleep(downtime)
			c := testcluster.New(t, testcluster.Options{Policies: savedPolicies()})
			for _, name := range []string{"n3", "n2", "n1"} {
				c.Start("new-"+name, testcluster.NodeOptions{DataDir: filepath.Join(dir, name), Secret: recordedSecret})
			}
			time.Sleep(15 * time.Second)
			for _, n := range c.Nodes() {
				checkDurable(t, n)
				for name := range ordinary {
					wantRemaining(t, n.Node, name, "k", 100-7)
				}
				wantRemaining(t, n.Node, "slots", "k", 3-1)
				if d, err := n.Peek(t.Context(), "login", "k"); err != nil || d.RetryAfter.Round(10*time.Minute) != 2*time.Hour-downtime {
					t.Errorf("%s: the cooldown ends in %v (%v), want %v", n.Name(), d.RetryAfter, err, 2*time.Hour-downtime)
				}
			}

			n := c.Node("new-n1")
			for _, receipt := range []string{"open-receipt", "settled-receipt"} {
				_, err := n.Settle(t.Context(), read(receipt), 20)
				testkit.Must(t, err)
				wantRemaining(t, n.Node, "window", receipt, 100-20)
			}
			_, err := n.Release(t.Context(), read("lease"))
			testkit.Must(t, err)
			wantRemaining(t, n.Node, "slots", "k", 3)
		})
	}
}

func recordOrderlyStop(t *testing.T) {
	dir := t.TempDir()
	write := func(name, token string) {
		testkit.Must(t, os.WriteFile(filepath.Join(dir, name), []byte(token), 0o644))
	}
	c := testcluster.New(t, testcluster.Options{Policies: savedPolicies()})
	startNodes(c, dir, nodeNames)
	n := c.Node("n1")
	writeDurable(t, n)
	for name := range ordinary {
		admit(t, n.Node, policy.Request{Policy: name, Key: "k", Cost: 7})
	}
	for range 2 { // the second call starts the cooldown
		_, err := n.Allow(t.Context(), "login", "k")
		testkit.Must(t, err)
	}
	grant, err := n.Grant(t.Context(), policy.Request{Policy: "slots", Key: "k"})
	testkit.Must(t, err)
	write("lease", grant.Token)
	write("open-receipt", admit(t, n.Node, policy.Request{Policy: "window", Key: "open-receipt", Receipt: true}).Receipt)
	receipt := admit(t, n.Node, policy.Request{Policy: "window", Key: "settled-receipt", Receipt: true}).Receipt
	_, err = n.Settle(t.Context(), receipt, 20)
	testkit.Must(t, err)
	write("settled-receipt", receipt)
	for _, name := range nodeNames {
		c.Stop(name)
	}
	recordDirectory(t, dir, "stopped.zip")
}

// A backup of three nodes is restored into two.
func TestBackup(t *testing.T) {
	t.Parallel()
	start := func(t *testing.T, names []string) *testcluster.Cluster {
		c := testcluster.New(t, testcluster.Options{Policies: savedPolicies()})
		startNodes(c, t.TempDir(), names)
		return c
	}
	if *recordDir != "" {
		synctest.Test(t, func(t *testing.T) {
			n := start(t, nodeNames).Node("n1")
			writeDurable(t, n)
			var backup bytes.Buffer
			_, err := n.Backup(t.Context(), &backup)
			testkit.Must(t, err)
			testkit.Must(t, os.WriteFile(filepath.Join(*recordDir, "quotas.backup"), backup.Bytes(), 0o644))
		})
		return
	}
	for _, file := range sampledRecordings(t, "quotas.backup") {
		backup, err := os.ReadFile(file)
		testkit.Must(t, err)
		synctest.Test(t, func(t *testing.T) {
			time.Sleep(downtime)
			c := start(t, nodeNames[:2])
			report, err := c.Node("n1").Restore(t.Context(), bytes.NewReader(backup), murmurate.RestoreOptions{})
			if err != nil || len(report.Warnings) > 0 || report.PolicyResets.Restored != 1 {
				t.Errorf("restoring %s: %+v, %v", file, report, err)
			}
			for _, n := range c.Nodes() {
				checkDurable(t, n)
			}
		})
	}
}

// writeDurable adds a policy reset and a network's override to writeData.
func writeDurable(t *testing.T, n *testcluster.Node) {
	t.Helper()
	writeData(t, n)
	admit(t, n.Node, policy.Request{Policy: "renewed", Key: "k", Cost: 90})
	testkit.Must(t, n.ResetPolicy("renewed"))
	_, err := n.SetTargetOverride(blockedNetwork, policy.Override{Blocked: true}, 0)
	testkit.Must(t, err)
	time.Sleep(5 * time.Second)
	admit(t, n.Node, policy.Request{Policy: "renewed", Key: "k", Cost: 4})
}

func checkDurable(t *testing.T, n *testcluster.Node) {
	t.Helper()
	checkData(t, n)
	wantRemaining(t, n.Node, "renewed", "k", 100-4)
	if o, _, err := n.TargetOverride(blockedNetwork); err != nil || !o.Override.Blocked {
		t.Errorf("%s: the network's override is %+v (%v), want it blocked", n.Name(), o, err)
	}
}

// A node last ran with its clock three months ahead, and so moved January's count to the history
// in its file. With the right clock, the usage of both runs counts for January.
func TestQuotaHistory(t *testing.T) {
	t.Parallel()
	runNode := func(t *testing.T, dir string, ahead time.Duration, use func(*murmurate.Node)) {
		set, err := policy.NewSet(plan)
		testkit.Must(t, err)
		n, err := murmurate.Start(t.Context(), murmurate.Options{
			Name: "n1", Alone: true, Policies: set, DataDir: dir, WallClock: func() time.Time { return time.Now().Add(ahead) },
		})
		testkit.Must(t, err)
		defer func() { testkit.Must(t, n.Close(context.Background())) }()
		use(n)
	}
	if *recordDir != "" {
		synctest.Test(t, func(t *testing.T) {
			dir := t.TempDir()
			runNode(t, dir, 0, func(n *murmurate.Node) { admit(t, n, policy.Request{Policy: "plan", Key: "k", Cost: 30}) })
			runNode(t, dir, 100*24*time.Hour, func(n *murmurate.Node) {
				wantRemaining(t, n, "plan", "k", 100)
				admit(t, n, policy.Request{Policy: "plan", Key: "k", Cost: 5})
			})
			recordDirectory(t, dir, "history.zip")
		})
		return
	}
	for _, file := range recordings(t, "history.zip") {
		dir := unzip(t, file)
		synctest.Test(t, func(t *testing.T) {
			time.Sleep(downtime)
			runNode(t, dir, 0, func(n *murmurate.Node) { wantRemaining(t, n, "plan", "k", 100-30-5) })
		})
	}
}
