package core

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit"
)

var serving = regexp.MustCompile(`^serving on (\S+), gossip on (\S+)`)

// instance starts one instance of the example service and returns where it
// serves and gossips, and a function that ends it as a deployment would.
func instance(t *testing.T, binary string, args ...string) (address, gossip string, end func()) {
	t.Helper()
	args = append([]string{"-listen", "127.0.0.1:0"}, args...)
	ctx, cancel := context.WithTimeout(t.Context(), harness.Patience)
	t.Cleanup(cancel)
	cmd := exec.CommandContext(ctx, binary, args...)
	cmd.Stderr = os.Stderr
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	lines := bufio.NewScanner(out)
	if !lines.Scan() {
		t.Fatalf("it said nothing: %v", cmd.Wait())
	}
	found := serving.FindStringSubmatch(lines.Text())
	if found == nil {
		t.Fatalf("it said %q", lines.Text())
	}
	return found[1], found[2], func() {
		if err := cmd.Process.Signal(syscall.SIGTERM); err != nil {
			t.Error(err)
		}
		if err := cmd.Wait(); err != nil {
			t.Errorf("it ended with %v", err)
		}
	}
}

// Three instances of a service with the middleware admit together what the
// limit says, and say so in the headers.
func TestExampleServiceLimitsOverItsInstances(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	binary := harness.Build(t, "examples/service")
	var addresses []string
	join := ""
	for i := range 3 {
		args := []string{"-name", fmt.Sprint("i", i+1), "-rate", "100/day", "-gossip", "127.0.0.1:0", "-peer", "127.0.0.1:0"}
		if join != "" {
			args = append(args, "-join", join)
		}
		address, gossip, end := instance(t, binary, args...)
		defer end()
		addresses = append(addresses, address)
		if join == "" {
			join = gossip
		}
	}
	for _, address := range addresses {
		testkit.Eventually(t, "instance "+address+" to be ready", func() bool {
			answer, err := http.Get("http://" + address + "/healthz")
			return err == nil && answer.Body.Close() == nil && answer.StatusCode == http.StatusOK
		})
	}
	var admitted, denied, odd atomic.Int64
	harness.InParallel(600, 16, func(i int) {
		r, err := http.NewRequest(http.MethodGet, "http://"+addresses[i%3]+"/hello", nil)
		if err != nil {
			t.Error(err)
			return
		}
		r.Header.Set("X-Api-Key", "alice")
		answer, err := http.DefaultClient.Do(r)
		if err != nil {
			t.Error(err)
			return
		}
		defer answer.Body.Close()
		if len(answer.Header.Values("RateLimit")) != 1 {
			odd.Add(1)
		}
		switch {
		case answer.StatusCode == http.StatusOK:
			admitted.Add(1)
		case answer.StatusCode == http.StatusTooManyRequests && answer.Header.Get("Retry-After") != "":
			denied.Add(1)
		default:
			odd.Add(1)
		}
	})
	if admitted.Load() != 100 || denied.Load() != 500 || odd.Load() != 0 {
		t.Errorf("admitted %d, denied %d, odd %d; want 100, 500, 0", admitted.Load(), denied.Load(), odd.Load())
	}
}

func TestExampleWorkerKeepsToTheRate(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	out, err := exec.Command(harness.Build(t, "examples/worker"), "-messages", "21", "-rate", "20/s").Output()
	var sent int
	var seconds float64
	if _, scanErr := fmt.Sscanf(string(out), "sent %d messages in %f s", &sent, &seconds); err != nil || scanErr != nil || sent != 21 {
		t.Fatalf("%v, %v: %s", err, scanErr, out)
	}
	if seconds < 1 {
		t.Errorf("21 messages at 20 a second took %.1f s", seconds)
	}
}

func TestExampleWorkerClosesOnSIGTERM(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	var out strings.Builder
	cmd := exec.CommandContext(t.Context(), harness.Build(t, "examples/worker"), "-messages", "1000", "-rate", "1/s")
	cmd.Stdout = &out
	log, err := cmd.StderrPipe()
	if err := errors.Join(err, cmd.Start()); err != nil {
		t.Fatal(err)
	}
	bufio.NewScanner(log).Scan() // it has started
	cmd.Process.Signal(syscall.SIGTERM)
	if err := cmd.Wait(); err != nil || !strings.HasPrefix(out.String(), "sent ") {
		t.Errorf("%v: %s", err, &out)
	}
}

// The embedded node is administered like a daemon, and saves its counters on SIGTERM.
func TestExampleEmbeddedKeepsCountersOverARestart(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	binary := harness.Build(t, "examples/embedded")
	api := testkit.FreeAddr(t)
	args := harness.Configured(t, fmt.Sprintf(`node: {name: app, data_dir: %q}
http: {listen: %q}
cluster: {gossip: "127.0.0.1:0", peer: "127.0.0.1:0"}
policies: [{name: api, key: [header:X-Api-Key], limits: [{algorithm: sliding_log, rate: 2/h}]}]
`, t.TempDir(), api)).Args
	var address string
	expect := func(want ...int) {
		t.Helper()
		for i, status := range want {
			if got := harness.Request(t, address, http.MethodGet, "/", "X-Api-Key", "alice").StatusCode; got != status {
				t.Errorf("request %d: status %d, want %d", i, got, status)
			}
		}
	}
	address, _, end := instance(t, binary, args...)
	expect(200, 200, 429)
	end()
	address, _, end = instance(t, binary, args...)
	defer end()
	testkit.Eventually(t, "the service to be ready", func() bool { return harness.Request(t, address, http.MethodGet, "/readyz").StatusCode == http.StatusOK })
	expect(429)
	if out, err := exec.Command(harness.Program(t), "reset", "alice", "--policy", "api", "--server", "http://"+api).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	expect(200)
}

func TestDocsShowTheExampleFiles(t *testing.T) {
	t.Parallel()
	read := func(name string) string {
		text, err := os.ReadFile("../../" + name)
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	_, code, _ := strings.Cut(read("examples/quickstart/main.go"), "package main\n")
	if !strings.Contains(read("docs/start/tutorial.md"), "```go\npackage main\n"+code+"```") {
		t.Error("docs/start/tutorial.md differs from examples/quickstart/main.go")
	}
	if !strings.Contains(read("docs/start/tutorial.md"), "```yaml\n"+read("examples/murmurate.yaml")+"```") {
		t.Error("docs/start/tutorial.md differs from examples/murmurate.yaml")
	}
}
