package clients

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit"
)

// The Python and Node.js examples wait after a denial, stop if a node refuses them, and go
// on if it is unreachable.
func TestExampleScripts(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	const token = "a-check-token-that-is-long-enough"
	for interpreter, script := range map[string]string{"python3": "python/check.py", "node": "nodejs/check.mjs"} {
		t.Run(interpreter, func(t *testing.T) {
			t.Parallel()
			path := harness.Find(t, interpreter)
			n := harness.Start(t, harness.Setup{Name: "n1", Env: []string{"MURMURATE_HTTP_CHECK_TOKENS=" + token}})
			n.AwaitReady()
			call := func(token, calls string) (string, error) {
				cmd := exec.CommandContext(t.Context(), path, "../../examples/"+script, "http://"+n.HTTP, calls)
				cmd.Env = append(os.Environ(), "MURMURATE_TOKEN="+token)
				out, err := cmd.CombinedOutput()
				return string(out), err
			}

			if out, err := call(token, "12"); err != nil || strings.Count(out, ": allowed, ") != 12 || !strings.Contains(out, "denied, waiting") {
				t.Errorf("beyond the burst: %v\n%s", err, out)
			}
			if out, err := call("wrong", "1"); err == nil || !strings.Contains(out, "status 401") {
				t.Errorf("with a wrong token: %v\n%s", err, out)
			}
			if err := n.Cmd.Process.Kill(); err != nil {
				t.Fatal(err)
			}
			n.Wait()
			if out, err := call(token, "2"); err != nil || strings.Count(out, "the node is unavailable") != 2 {
				t.Errorf("without a node: %v\n%s", err, out)
			}
		})
	}
}
