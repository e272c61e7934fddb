package faults

import (
	"fmt"
	"testing"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit"
)

// A cluster is stopped node by node, and started node by node. The first to start has
// not got what the last had: it may not take that for unused.
func TestQuotasOutliveAnOrderlyStop(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	const config = `policies:
  - name: plan
    limits: [{algorithm: quota, rate: 100/year}]
`
	f := harness.StartCluster(t, harness.ClusterOptions{Size: 3, Config: config, Disks: true})
	keys := harness.NumberedKeys(30)
	for _, key := range keys {
		if a := f.Nodes[0].Check(fmt.Sprintf(`{"policy":"plan","key":%q,"cost":100}`, key)); !a.Allowed {
			t.Fatalf("%s: %+v", key, a)
		}
	}
	for len(f.Nodes) > 0 {
		f.Stop(f.Nodes[0])
	}

	// n3 stopped last, and so has the quotas.
	for _, name := range []string{"n1", "n2"} {
		n := f.Launch(name)
		n.AwaitLog("murmurate started")
		for _, key := range keys {
			if status := statusOfSpent(n, key); status != 403 && status != 503 {
				t.Errorf("with %s back, a quota that is used up is answered with %d", name, status)
			}
		}
	}
	f.Node("n2").AwaitLog("members that may have counts on their disks: n3")

	f.Launch("n3")
	for _, n := range []*harness.Node{f.Node("n2"), f.Node("n3")} {
		n.AwaitReady()
		for _, key := range keys {
			if status := statusOfSpent(n, key); status != 403 {
				t.Errorf("%s is ready, and answers a quota that is used up with %d", n.Name, status)
			}
		}
	}
}

// statusOfSpent is the status of a check of a key whose quota is used up.
func statusOfSpent(n *harness.Node, key string) int {
	a, _ := harness.Check(n.HTTP, fmt.Sprintf(`{"policy":"plan","key":%q}`, key))
	return a.Status
}
