package upgrade

import (
	"fmt"
	"net/http"
	"syscall"
	"testing"

	"github.com/murmurate/murmurate/e2e/internal/harness"
)

// The last release counts all unnamed rates of a period together. A key gets its limit only once, both
// beside such a node and after it has left.
func TestDeployUnnamedLimitKeepsItsCountThroughAnUpgrade(t *testing.T) {
	harness.Deployment(t)
	const keys = 20 // so that each node owns some
	first := harness.Configured(t, "{}")
	first.Name = "old"
	first.Program = harness.BuildCommit(t, harness.LastRelease)
	old := harness.Start(t, first)
	second := harness.Configured(t, "{}")
	second.Name = "new"
	second.Args = append(second.Args, "--join", old.Gossip)
	upgraded := harness.Start(t, second)
	for _, n := range []*harness.Node{old, upgraded} {
		n.Eventually("have two members", func() bool { return n.Active() == 2 })
	}

	want := func(n *harness.Node, rate string, remaining int) {
		t.Helper()
		for key := range keys {
			status, answer := n.Post("/v1/check", fmt.Sprintf(`{"key":"k%d","limit":%q}`, key, rate))
			if status != http.StatusOK || fmt.Sprint(answer["remaining"]) != fmt.Sprint(remaining) {
				t.Fatalf("%s, key %d under %s: %d %v, want %d remaining", n.Name, key, rate, status, answer, remaining)
			}
		}
	}
	want(old, "5/h", 4)
	want(upgraded, "5/h", 3)
	want(old, "5/h", 2)

	old.Signal(syscall.SIGTERM)
	old.Wait()
	probes := 0
	upgraded.Eventually("count rates apart", func() bool {
		probes++
		upgraded.Post("/v1/check", fmt.Sprintf(`{"key":"probe%d","limit":"100/h"}`, probes))
		status, _ := upgraded.Post("/v1/check", fmt.Sprintf(`{"key":"probe%d","limit":"1/h"}`, probes))
		return status == http.StatusOK
	})
	want(upgraded, "5/h", 1)
}
