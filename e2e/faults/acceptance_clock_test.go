package faults

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit"
)

// skewedProgram builds the program with a time.Now that is off by the given
// time. Go reads the clock without libc, so libfaketime cannot do that, and
// Linux has no namespace for the wall clock.
func skewedProgram(t *testing.T, offset time.Duration) string {
	t.Helper()
	root, err := exec.Command("go", "env", "GOROOT").Output()
	if err != nil {
		t.Fatal(err)
	}
	original := filepath.Join(strings.TrimSpace(string(root)), "src", "time", "time.go")
	source, err := os.ReadFile(original)
	if err != nil {
		t.Fatal(err)
	}
	const reading = "sec, nsec, mono := runtimeNow()\n"
	if !bytes.Contains(source, []byte(reading)) {
		t.Fatalf("%s no longer contains %q", original, reading)
	}
	source = bytes.Replace(source, []byte(reading), fmt.Appendf(nil, "%ssec += %d\n", reading, int64(offset.Seconds())), 1)
	dir := t.TempDir()
	patched := filepath.Join(dir, "time.go")
	overlay := filepath.Join(dir, "overlay.json")
	built := filepath.Join(dir, "murmurate")
	replace, _ := json.Marshal(map[string]any{"Replace": map[string]string{original: patched}})
	for file, content := range map[string][]byte{patched: source, overlay: replace} {
		if err := os.WriteFile(file, content, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if out, err := exec.Command("go", "build", "-overlay", overlay, "-o", built, "../../cmd/murmurate").CombinedOutput(); err != nil {
		t.Fatalf("building with a wrong clock: %v\n%s", err, out)
	}
	return built
}

// A node whose clock is an hour ahead joins, then leaves.
func TestAcceptanceWrongClockJoinsAndLeaves(t *testing.T) {
	harness.Long(t)
	skewed := skewedProgram(t, time.Hour)
	if left := time.Until(time.Now().Truncate(time.Hour).Add(time.Hour)); left < 2*time.Minute {
		time.Sleep(left) // the window must not end during the test
	}
	each := func(s *harness.Setup) {
		if s.Name == "skewed" {
			s.Program = skewed
		}
	}
	runTrial(t, harness.ClusterOptions{Size: 3, Each: each}, func(c *trial) {
		whileThere := c.spend("hourly", 300, trialLimit)
		afterwards := c.spend("hourly", 300, trialLimit)
		_, charge := c.Nodes[0].Post("/v1/check", `{"policy":"daily","key":"receipt","receipt":true}`)
		n := c.Start("skewed")
		date, err := http.ParseTime(c.take(n, "login", "k", 1).Header.Get("Date"))
		if err != nil || time.Until(date) < 59*time.Minute {
			t.Fatalf("the node's clock is not an hour ahead: it says %v (%v)", date, err)
		}
		time.Sleep(5 * time.Second)
		c.requireSpent("hourly", whileThere)
		status, got := n.Post("/v1/settle", fmt.Sprintf(`{"receipt":%q,"cost":2}`, charge["receipt"]))
		c.require(status == http.StatusOK, "the skewed node settles an earlier receipt: %d %v", status, got["error"])
		ready := string(c.Nodes[0].Get("/readyz"))
		c.require(strings.Contains(ready, "the clock of skewed is 1h0m0s ahead"), "readiness names the skewed node: %s", ready)
		c.requireOverrideLasts(c.Nodes[0], n)
		c.requireOverrideLasts(n, c.Nodes[0])
		c.Stop(n)
		time.Sleep(5 * time.Second)
		c.requireSpent("hourly", append(whileThere, afterwards...))
	})
}

// requireOverrideLasts requires that a block that is set on one node holds on
// another until it expires.
func (c *trial) requireOverrideLasts(on, other *harness.Node) {
	c.T.Helper()
	key := c.freshKeys(1)[0]
	set := time.Now()
	on.SetOverride("daily", key, `{"blocked":true,"expires_in":"3s"}`)
	blocked := func() bool { return !c.take(other, "daily", key, 0).Allowed }
	testkit.Eventually(c.T, "the block to arrive", blocked)
	testkit.Eventually(c.T, "the block to expire", func() bool { return !blocked() })
	lasted := time.Since(set)
	c.require((lasted-3*time.Second).Abs() < time.Second, "a block for 3s from %s lasted %v on %s", on.Name, lasted, other.Name)
}
