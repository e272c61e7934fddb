package e2e

import (
	"fmt"
	"slices"
	"testing"

	"github.com/murmurate/murmurate/internal/testkit"
)

// A cluster is stopped node by node, and started node by node. The first to start has
// not got what the last had: it may not take that for unused.
func TestQuotasOutliveAnOrderlyStop(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	s := configured(t, `policies:
  - name: plan
    limits: [{algorithm: quota, rate: 100/year}]
`)
	dirs := make(map[string]string)
	f := newFleet(t, 3, func(name string) setup {
		if dirs[name] == "" {
			dirs[name] = t.TempDir()
		}
		return setup{args: append(slices.Clone(s.args), "--data-dir", dirs[name])}
	})
	keys := numbered(30)
	for _, key := range keys {
		if a := f.nodes[0].check(fmt.Sprintf(`{"policy":"plan","key":%q,"cost":100}`, key)); !a.Allowed {
			t.Fatalf("%s: %+v", key, a)
		}
	}
	for len(f.nodes) > 0 {
		f.end(f.nodes[0])
	}
	for _, name := range []string{"n1", "n2", "n3"} {
		n := f.begin(name)
		for _, key := range keys {
			if status := n.answers(key); status != 403 && (name == "n3" || status != 503) {
				t.Errorf("with %s back, a quota that is used up is answered with %d", name, status)
			}
		}
	}
}

// answers is the status of a check of a key whose quota is used up.
func (n *node) answers(key string) int {
	n.t.Helper()
	status := 0
	testkit.Eventually(n.t, "a quota to be counted again", func() bool {
		a, _ := check(n.http, fmt.Sprintf(`{"policy":"plan","key":%q}`, key))
		status = a.Status
		return status != 503 || n.name != "n3"
	})
	return status
}
