package compat

import (
	"archive/zip"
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
	"github.com/murmurate/murmurate/testcluster"
)

// The data is written and read on virtual time, which always starts on
// 2000-01-01, so the recorded quotas never expire.

const (
	customers      = 60
	recordedSecret = "the secret of the recorded cluster"
)

var (
	nodeNames = []string{"n1", "n2", "n3"}
	plan      = policy.Policy{Name: "plan", Limits: []limiter.Limit{monthly(100)}}
)

func monthly(count int64) limiter.Limit {
	return limiter.Limit{
		Name: "month", Algorithm: limiter.Quota, Count: count, Period: 30 * 24 * time.Hour,
		Align: limiter.AlignCalendar, Calendar: limiter.Month, Durable: true,
	}
}

func TestDataDirectories(t *testing.T) {
	t.Parallel()
	if *recordDir != "" {
		synctest.Test(t, recordData)
		return
	}
	files := recordings(t, "data.zip")
	// The quick run takes a directory that has to be migrated.
	for _, file := range testkit.Pick(t, []string{"testdata/069f779/data.zip"}, files) {
		dir := unzip(t, file)
		synctest.Test(t, func(t *testing.T) {
			time.Sleep(time.Hour)
			c := testcluster.New(t, testcluster.Options{Policies: []policy.Policy{plan}})
			for range testkit.Pick(t, 1, 2) { // the second start reads what the first may have migrated
				startNodes(c, dir, nodeNames[:1])
				checkPlacement(t, c.Node("n1"))
				startNodes(c, dir, nodeNames[1:])
				for _, n := range c.Nodes() {
					checkData(t, n)
				}
				for _, name := range nodeNames {
					c.Kill(name)
				}
			}
		})
	}
}

// Two of three directories come back under new names. They can serve every quota only if
// they still read their member IDs, votes and partition headers: a node that cannot
// read these joins as a new member, and then waits for the three old names.
func TestMemberRecords(t *testing.T) {
	t.Parallel()
	if *recordDir != "" {
		t.Skip("TestDataDirectories records the data")
	}
	files := slices.DeleteFunc(recordings(t, "data.zip"), func(file string) bool {
		return filepath.Base(filepath.Dir(file)) == "475bc80" // which stored no member record
	})
	if len(files) == 0 {
		t.Fatal("no recording has member records")
	}
	for _, file := range testkit.Pick(t, files[:1], files) {
		dir := unzip(t, file)
		synctest.Test(t, func(t *testing.T) {
			time.Sleep(time.Hour)
			c := testcluster.New(t, testcluster.Options{Policies: []policy.Policy{plan}})
			for _, name := range nodeNames[1:] {
				c.Start("new-"+name, testcluster.NodeOptions{DataDir: filepath.Join(dir, name), Secret: recordedSecret})
			}
			time.Sleep(15 * time.Second)
			for _, n := range c.Nodes() {
				checkData(t, n)
			}
		})
	}
}

// Release 0.1 stored no member IDs, so nodes with new names wait for the old names until those are evicted.
func TestFirstFormatUnderNewNames(t *testing.T) {
	t.Parallel()
	if *recordDir != "" {
		t.Skip("later releases store member IDs")
	}
	dir := unzip(t, "testdata/475bc80/data.zip")
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Hour)
		c := testcluster.New(t, testcluster.Options{Policies: []policy.Policy{plan}})
		for _, name := range nodeNames {
			c.Start("new-"+name, testcluster.NodeOptions{DataDir: filepath.Join(dir, name), Secret: recordedSecret})
		}
		time.Sleep(15 * time.Second)

		n := c.Node("new-n1")
		if d, _ := n.Allow(t.Context(), "plan", "customer-0"); d.Allowed {
			t.Fatal("a quota admitted a call while the old names were missing")
		}
		for _, name := range nodeNames {
			c.Await(time.Minute, "the eviction of "+name, func() bool { return n.Evict(name, false) == nil })
		}
		time.Sleep(15 * time.Second)
		for _, n := range c.Nodes() {
			checkData(t, n)
		}
	})
}

// unzip extracts an archive into a new directory.
func unzip(t *testing.T, file string) (dir string) {
	t.Helper()
	archive, err := zip.OpenReader(file)
	if err != nil {
		t.Fatal(err)
	}
	defer archive.Close()
	dir = t.TempDir()
	if err := os.CopyFS(dir, archive); err != nil {
		t.Fatal(err)
	}
	return dir
}

func startNodes(c *testcluster.Cluster, dir string, names []string) {
	for _, name := range names {
		c.Start(name, testcluster.NodeOptions{DataDir: filepath.Join(dir, name), Secret: recordedSecret})
	}
	c.Await(time.Minute, "the nodes to agree", func() bool { return c.Agree() && c.Connected() })
	time.Sleep(5 * time.Second)
}

// recordData archives the directories of running nodes, as a crash leaves them.
func recordData(t *testing.T) {
	dir := t.TempDir()
	c := testcluster.New(t, testcluster.Options{Policies: []policy.Policy{plan}})
	startNodes(c, dir, nodeNames)
	writeData(t, c.Node("n1"))
	synctest.Sleep(5 * time.Second)
	recordDirectory(t, dir, "data.zip")
}

func recordDirectory(t *testing.T, dir, name string) {
	t.Helper()
	links, _ := filepath.Glob(filepath.Join(dir, "*", "murmurate.db"))
	links = append(links, filepath.Join(dir, "murmurate.db")) // of a lone node
	for _, link := range links {
		if _, err := os.Readlink(link); err == nil { // which an archive cannot have
			testkit.Must(t, os.Remove(link))
		}
	}
	var buf bytes.Buffer
	archive := zip.NewWriter(&buf)
	testkit.Must(t, archive.AddFS(os.DirFS(dir)))
	testkit.Must(t, archive.Close())
	testkit.Must(t, os.WriteFile(filepath.Join(*recordDir, name), buf.Bytes(), 0o644))
}

// writeData makes the quotas and overrides that checkData expects.
func writeData(t *testing.T, n *testcluster.Node) {
	t.Helper()
	override := func(key string, o policy.Override, expiresIn time.Duration) {
		_, err := n.SetOverride("plan", key, o, expiresIn)
		testkit.Must(t, err)
	}
	for i := range int64(customers) {
		admit(t, n.Node, policy.Request{Policy: "plan", Key: fmt.Sprint("customer-", i), Cost: i + 1})
	}
	override("blocked", policy.Override{Blocked: true}, 0)
	override("unlimited", policy.Override{Unlimited: true}, 48*time.Hour)
	override("raised", policy.Override{Limits: []limiter.Limit{monthly(500)}}, 0)
	admit(t, n.Node, policy.Request{Policy: "plan", Key: "raised", Cost: 300})
	override("unblocked", policy.Override{Blocked: true}, 0)
	_, err := n.RemoveOverride("plan", "unblocked")
	testkit.Must(t, err)
}

func admit(t *testing.T, n *murmurate.Node, r policy.Request) policy.Decision {
	t.Helper()
	d, err := n.Check(t.Context(), r)
	if err != nil || !d.Allowed {
		t.Fatalf("%s of %s was not admitted: %v", r.Policy, r.Key, err)
	}
	return d
}

func wantRemaining(t *testing.T, n *murmurate.Node, policyName, key string, want int64) {
	t.Helper()
	if d, err := n.Peek(t.Context(), policyName, key); err != nil || d.Remaining != want {
		t.Errorf("%s: %s of %s has %d remaining (%v), want %d", n.Name(), policyName, key, d.Remaining, err, want)
	}
}

// checkPlacement checks that a node knows the other members from its disk alone.
func checkPlacement(t *testing.T, n *testcluster.Node) {
	t.Helper()
	var placed []string
	for _, m := range n.Members() {
		if m.Placed {
			placed = append(placed, m.ID)
		}
	}
	if !slices.Equal(placed, nodeNames) {
		t.Errorf("placement is %v, want %v", placed, nodeNames)
	}
}

func checkData(t *testing.T, n *testcluster.Node) {
	t.Helper()
	for i := range int64(customers) {
		wantRemaining(t, n.Node, "plan", fmt.Sprint("customer-", i), 100-(i+1))
	}
	wantRemaining(t, n.Node, "plan", "raised", 500-300)
	wantRemaining(t, n.Node, "plan", "unblocked", 100)
	if d, err := n.Allow(t.Context(), "plan", "blocked"); err != nil || d.Allowed {
		t.Errorf("%s: blocked key: allowed %t, error %v", n.Name(), d.Allowed, err)
	}
	o, _, err := n.Override("plan", "unlimited")
	if err != nil || !o.Override.Unlimited || o.Expires.Round(time.Hour) != 47*time.Hour {
		t.Errorf("%s: override is %+v (%v), want unlimited for 47 more hours", n.Name(), o, err)
	}
	ofPlan := slices.DeleteFunc(n.Overrides(), func(o murmurate.RuntimeOverride) bool { return o.Policy != "plan" })
	if got := len(ofPlan); got != 3 {
		t.Errorf("%s has %d overrides, want 3", n.Name(), got)
	}
}
