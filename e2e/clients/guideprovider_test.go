package clients

import (
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit"
)

// Five workers ask three different nodes. The only call in the provider's pause of 2 s is the
// one that learns of it.
func TestProviderGuideSharesAPause(t *testing.T) {
	testkit.FullOnly(t)
	worker := harness.Build(t, "examples/provider")
	nodes := harness.StartCluster(t, harness.ClusterOptions{Size: 3, Args: []string{"--config", "../../examples/provider/murmurate.yaml"}}).Nodes
	sh := newGuideShell(t)
	sh.run("PORT=9000 go run ./examples/mockprovider &")

	var workers sync.WaitGroup
	for i := range 5 {
		cmd := exec.CommandContext(t.Context(), worker)
		cmd.Env = append(os.Environ(), "MURMURATE_SERVER="+nodes[i%3].HTTP, sh.local("PROVIDER_URL=http://127.0.0.1:9000"))
		workers.Go(func() {
			if out, err := cmd.CombinedOutput(); err != nil || strings.Count(string(out), "200 OK") != 2 {
				t.Errorf("worker %d: %v\n%s", i, err, out)
			}
		})
	}
	workers.Wait()
	testkit.Eventually(t, "the provider to log ten successes", func() bool { return strings.Count(sh.output.String(), ": 200") == 10 })
	if refused := strings.Count(sh.output.String(), ": 429"); refused != 1 {
		t.Errorf("%d calls arrived during the pause, want 1", refused)
	}
}
