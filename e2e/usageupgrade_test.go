//go:build full

package e2e

import (
	"fmt"
	"path/filepath"
	"slices"
	"testing"
	"time"
)

// listedRow has the fields of a row that the last release has too.
type listedRow struct {
	Fingerprint, Name, Unit string
	Limit, Used, Excess     int64
	Start                   string `json:"period_start"`
	End                     string `json:"period_end"`
	Final                   bool
}

// TestDeployUsageUpgrade lists final rows through nodes of both versions, during an upgrade and a rollback.
func TestDeployUsageUpgrade(t *testing.T) {
	deployment(t)
	const keys = 30
	old := buildCommit(t, lastRelease)
	base := configured(t, "policies: [{name: plan, keep_usage: 10m, limits: [{algorithm: fixed_window, rate: 20/s, durable: true, soft: true}]}]\n")
	setups := make(map[string]*setup)
	for _, name := range upgradeNames {
		setups[name] = &setup{program: old, args: append(slices.Clone(base.args), "--data-dir", t.TempDir())}
	}
	f := newFleet(t, len(setups), func(name string) setup { return *setups[name] })
	finalRows := func(n *node, flag, value string) []listedRow {
		var list struct{ Rows []listedRow }
		administer(n, &list, "usage", "--policy", "plan", flag, value)
		return slices.DeleteFunc(list.Rows, func(r listedRow) bool { return !r.Final })
	}
	for _, key := range numbered(keys) {
		f.nodes[0].check(fmt.Sprintf(`{"policy":"plan","key":%q,"cost":80}`, key))
	}
	var want []listedRow
	f.nodes[0].eventually("list final rows", func() bool {
		want = finalRows(f.nodes[0], "--period", "all")
		return len(want) == keys
	})

	restartAs := func(binary string) *node {
		isFirst := func(n *node) bool { return n.name == upgradeNames[0] }
		f.end(f.nodes[slices.IndexFunc(f.nodes, isFirst)])
		setups[upgradeNames[0]].program = binary
		f.begin(upgradeNames[0])
		f.agree()
		for _, n := range f.nodes {
			n.eventually("list the same rows", func() bool { return slices.Equal(finalRows(n, "--period", "all"), want) })
		}
		return f.nodes[slices.IndexFunc(f.nodes, isFirst)]
	}
	upgraded := restartAs(program)
	if got := finalRows(upgraded, "--ended-since", time.Now().Format(time.RFC3339)); len(got) > 0 {
		t.Errorf("earlier periods are listed: %+v", got)
	}

	// These periods make the upgraded node store descriptions, which the others replicate.
	for _, key := range numbered(keys) {
		upgraded.check(fmt.Sprintf(`{"policy":"plan","key":%q}`, key))
	}
	upgraded.eventually("list further final rows", func() bool {
		want = finalRows(upgraded, "--ended-since", "2020-01-01")
		return len(want) == 2*keys
	})
	restartAs(old)
}

// TestDeployCreditsUpgrade sells credits as the last release's manual says, and settles its receipts after the upgrade.
func TestDeployCreditsUpgrade(t *testing.T) {
	deployment(t)
	base := configured(t, `policies:
  - name: plan
    limits:
      - {name: yearly, algorithm: quota, rate: 20/year, spill_to: credits}
      - {name: credits, algorithm: quota, rate: 0/lifetime}
`)
	binary := buildCommit(t, lastRelease)
	dirs := map[string]string{"n1": t.TempDir(), "n2": t.TempDir(), "n3": t.TempDir()}
	f := newFleet(t, len(dirs), func(name string) setup {
		return setup{program: binary, args: append(slices.Clone(base.args), "--data-dir", dirs[name])}
	})
	receipts := make(map[string]string)
	sell := func(round int) {
		for _, number := range numbered(20) {
			key := fmt.Sprint(round, "-", number)
			f.nodes[0].putIn("plan", key, `{"limits":[{"name":"credits","rate":"500/lifetime"}]}`)
			receipts[key] = f.nodes[0].check(fmt.Sprintf(`{"policy":"plan","key":%q,"cost":70,"receipt":true}`, key)).Receipt
		}
	}

	binary = program
	backup := filepath.Join(t.TempDir(), "mixed.backup")
	for round := range len(dirs) {
		sell(round)
		leaving := f.nodes[0]
		administer(leaving, new(any), "backup", backup)
		f.end(leaving)
		f.begin(leaving.name)
		f.agree()
	}

	n := f.nodes[0]
	for _, receipt := range receipts {
		n.postJSON("/v1/settle", fmt.Sprintf(`{"receipt":%q,"cost":30}`, receipt), new(any))
	}
	administer(n, new(any), "restore", backup) // owners of both releases have made it
	for key := range receipts {
		if left := n.check(fmt.Sprintf(`{"policy":"plan","key":%q,"peek":true}`, key)).Remaining; left != 490 {
			t.Errorf("%s has %d credits left, want 490", key, left)
		}
	}
}
