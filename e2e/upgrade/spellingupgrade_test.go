//go:build full

package upgrade

import (
	"fmt"
	"testing"

	"github.com/murmurate/murmurate/e2e/internal/harness"
)

const spellingConfig = `policies:
  - {name: plan, key: [attr:customer], store_keys: true, limits: [{algorithm: quota, rate: 100/lifetime}]}
  - {name: api, key: [attr:customer], limits: [{algorithm: token_bucket, rate: 100/720h}]}
`

// spendBothWays makes a check by key and one by attribute in each policy, and compares what they leave.
func spendBothWays(t *testing.T, n *harness.Node, afterKey, afterAttribute int64) {
	t.Helper()
	for _, name := range []string{"plan", "api"} {
		byKey := n.Check(fmt.Sprintf(`{"policy":%q,"key":"acme","cost":2}`, name)).Remaining
		byAttribute := n.Check(fmt.Sprintf(`{"policy":%q,"attributes":{"customer":"acme"}}`, name)).Remaining
		if byKey != afterKey || byAttribute != afterAttribute {
			t.Fatalf("%s leaves %d and %d in %s, want %d and %d", n.Name, byKey, byAttribute, name, afterKey, afterAttribute)
		}
	}
}

func wantOneRow(t *testing.T, n *harness.Node, used int64) {
	t.Helper()
	var list struct{ Rows []listedRow }
	harness.Administer(n, &list, "usage", "--policy", "plan")
	if len(list.Rows) != 1 || list.Rows[0].Used != used {
		t.Fatalf("the list has %+v, want one row with %d", list.Rows, used)
	}
}

// Both spellings keep their counters while a node of 0.7 runs, and are added once the last has gone.
func TestDeploySpellingsAcrossARollingUpgrade(t *testing.T) {
	harness.Deployment(t)
	program := harness.BuildCommit(t, harness.LastRelease)
	c := harness.StartCluster(t, harness.ClusterOptions{
		Size: 3, Disks: true, KeepAddresses: true, Config: spellingConfig, Each: func(s *harness.Setup) { s.Program = program },
	})
	program = ""
	var rounds int64
	for _, name := range []string{"n1", "n2", "n3"} {
		for _, n := range c.Nodes {
			rounds++
			spendBothWays(t, n, 100-2*rounds, 100-rounds)
		}
		c.Stop(c.Node(name))
		c.Start(name)
		c.Agree()
	}
	for _, n := range c.Nodes {
		rounds++
		spendBothWays(t, n, 101-3*rounds, 100-3*rounds)
	}
	wantOneRow(t, c.Nodes[0], 3*rounds)
}

// Only its directory tells a node that was stopped that 0.7 has counted, also after a rollback.
func TestDeploySpellingsAcrossAStopAndARollback(t *testing.T) {
	harness.Deployment(t)
	old := harness.BuildCommit(t, harness.LastRelease)
	program := old
	c := harness.StartCluster(t, harness.ClusterOptions{
		Size: 1, Disks: true, KeepAddresses: true, Config: spellingConfig, Each: func(s *harness.Setup) { s.Program = program },
	})
	restartAs := func(binary string) *harness.Node {
		c.Stop(c.Nodes...)
		program = binary
		c.StartAll("n1")
		return c.Node("n1")
	}

	spendBothWays(t, c.Nodes[0], 98, 99)
	spendBothWays(t, restartAs(""), 95, 94)

	n := restartAs(old)
	wantOneRow(t, n, 6)
	spendBothWays(t, n, 98, 93)

	n = restartAs("")
	if left := n.Check(`{"policy":"plan","key":"acme"}`).Remaining; left != 90 {
		t.Errorf("%d units are left after the second upgrade, want 90", left)
	}
	wantOneRow(t, n, 10)
}
