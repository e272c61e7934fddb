//go:build full

package upgrade

import (
	"fmt"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/murmurate/murmurate/e2e/internal/harness"
)

// listedRow has the fields of a row that a billing job needs.
type listedRow struct {
	ID                      string
	Fingerprint, Name, Unit string
	Limit, Used, Excess     int64
	Start                   string `json:"period_start"`
	End                     string `json:"period_end"`
	Final                   bool
}

// TestDeployUsageUpgrade lists final rows through nodes of both versions, during an upgrade and a rollback.
func TestDeployUsageUpgrade(t *testing.T) {
	harness.Deployment(t)
	const keys = 30
	old := harness.BuildCommit(t, harness.LastRelease)
	const config = "policies: [{name: plan, keep_usage: 10m, limits: [{algorithm: fixed_window, rate: 20/s, durable: true, soft: true}]}]\n"
	programs := map[string]string{"n1": old, "n2": old, "n3": old}
	f := harness.StartCluster(t, harness.ClusterOptions{Size: 3, Config: config, Disks: true, Each: func(s *harness.Setup) { s.Program = programs[s.Name] }})
	finalRows := func(n *harness.Node, flag, value string) []listedRow {
		var list struct{ Rows []listedRow }
		harness.Administer(n, &list, "usage", "--policy", "plan", flag, value)
		return slices.DeleteFunc(list.Rows, func(r listedRow) bool { return !r.Final })
	}
	for _, key := range harness.NumberedKeys(keys) {
		f.Nodes[0].Check(fmt.Sprintf(`{"policy":"plan","key":%q,"cost":80}`, key))
	}
	var want []listedRow
	f.Nodes[0].Eventually("list final rows", func() bool {
		want = finalRows(f.Nodes[0], "--period", "all")
		return len(want) == keys
	})

	restartAs := func(binary string) *harness.Node {
		f.Stop(f.Node("n1"))
		programs["n1"] = binary
		f.Start("n1")
		f.Agree()
		for _, n := range f.Nodes {
			n.Eventually("list the same rows", func() bool { return slices.Equal(finalRows(n, "--period", "all"), want) })
		}
		return f.Node("n1")
	}
	upgraded := restartAs(harness.Program(t))
	if got := finalRows(upgraded, "--ended-since", time.Now().Format(time.RFC3339)); len(got) > 0 {
		t.Errorf("earlier periods are listed: %+v", got)
	}

	// These periods make the upgraded node store descriptions, which the others replicate.
	for _, key := range harness.NumberedKeys(keys) {
		upgraded.Check(fmt.Sprintf(`{"policy":"plan","key":%q}`, key))
	}
	upgraded.Eventually("list further final rows", func() bool {
		want = finalRows(upgraded, "--ended-since", "2020-01-01")
		return len(want) == 2*keys
	})
	restartAs(old)
}

// TestLongCreditsUpgrade sells credits and takes a backup at each step of an upgrade. Afterwards it settles
// the receipts of both versions, and restores every backup, which must undo no settlement.
func TestLongCreditsUpgrade(t *testing.T) {
	harness.Long(t)
	const config = `policies:
  - name: plan
    limits:
      - {name: yearly, algorithm: quota, rate: 20/year, spill_to: credits}
      - {name: credits, algorithm: quota, rate: 0/lifetime}
`
	binary := harness.BuildCommit(t, harness.LastRelease)
	f := harness.StartCluster(t, harness.ClusterOptions{Size: 3, Config: config, Disks: true, Each: func(s *harness.Setup) { s.Program = binary }})
	receipts := make(map[string]string)
	sell := func(round int) {
		for _, number := range harness.NumberedKeys(20) {
			key := fmt.Sprint(round, "-", number)
			f.Nodes[0].SetOverride("plan", key, `{"limits":[{"name":"credits","rate":"500/lifetime"}]}`)
			receipts[key] = f.Nodes[0].Check(fmt.Sprintf(`{"policy":"plan","key":%q,"cost":70,"receipt":true}`, key)).Receipt
		}
	}

	var backups []string
	binary = harness.Program(t)
	for round := range len(f.Nodes) {
		sell(round)
		leaving := f.Nodes[0]
		backup := filepath.Join(t.TempDir(), "credits.backup")
		harness.Administer(leaving, new(any), "backup", backup)
		backups = append(backups, backup)
		f.Stop(leaving)
		f.Start(leaving.Name)
		f.Agree()
	}

	n := f.Nodes[0]
	for _, receipt := range receipts {
		n.PostJSON("/v1/settle", fmt.Sprintf(`{"receipt":%q,"cost":30}`, receipt), new(any))
	}
	for _, backup := range backups {
		harness.Administer(n, new(any), "restore", backup)
	}
	for key := range receipts {
		if left := n.Check(fmt.Sprintf(`{"policy":"plan","key":%q,"peek":true}`, key)).Remaining; left != 490 {
			t.Errorf("%s has %d credits left, want 490", key, left)
		}
	}
}
