package upgrade

import (
	"fmt"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/e2e/internal/harness"
)

// At each step of an upgrade, its rollback and a second upgrade, every node sets overrides and removes one that
// another has set. Each version must read what the other sends and stores.
func TestDeployOverridesAcrossAnUpgradeAndRollback(t *testing.T) {
	harness.Deployment(t)
	old := harness.BuildCommit(t, harness.LastRelease)
	program := old
	c := harness.StartCluster(t, harness.ClusterOptions{
		Size: 3, Disks: true, KeepAddresses: true,
		Config: "policies: [{name: api, limits: [{algorithm: fixed_window, rate: 1000000/day}]}]",
		Each:   func(s *harness.Setup) { s.Program = program },
	})
	names := []string{"n1", "n2", "n3"}

	blocked := make(map[string]bool)
	requireBlocks := func(when string) {
		t.Helper()
		for _, n := range c.Nodes {
			for key, want := range blocked {
				n.Eventually(fmt.Sprintf("have blocked=%t for %s %s", want, key, when), func() bool { return n.Denies("api", key) == want })
			}
			if strings.Contains(n.Output(), "cannot be read") || strings.Contains(n.Output(), "invalid overrides") {
				t.Fatalf("%s %s:\n%s", n.Name, when, n.Output())
			}
		}
	}
	step := 0
	change := func() {
		step++
		for i, name := range names {
			n := c.Node(name)
			for kind, override := range map[string]string{
				"lasting":   `{"blocked":true}`,
				"temporary": `{"blocked":true,"expires_in":"24h"}`,
				"removed":   `{"blocked":true}`,
			} {
				key := fmt.Sprintf("%s-%d-%s", kind, step, name)
				n.SetOverride("api", key, override)
				blocked[key] = true
			}
			if step > 1 {
				key := fmt.Sprintf("removed-%d-%s", step-1, names[(i+1)%len(names)])
				if output, code := harness.Command(n, "override", "rm", key, "--policy", "api"); code != 0 {
					t.Fatal(output)
				}
				blocked[key] = false
			}
		}
		requireBlocks(fmt.Sprint("after step ", step))
	}
	roll := func(to string) {
		program = to
		for _, name := range names {
			c.Stop(c.Node(name))
			c.Start(name)
			c.Agree()
			change()
		}
	}

	change()
	roll("")
	roll(old)
	roll("")

	// With all nodes stopped, the last release has only what this version has stored.
	c.Stop(c.Nodes...)
	program = old
	c.StartAll(names...)
	requireBlocks("after a rollback of all nodes at once")
}
