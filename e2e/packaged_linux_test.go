package e2e

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
)

// stdoutOf runs cmd, which must succeed, and returns its trimmed standard output.
func stdoutOf(t *testing.T, cmd *exec.Cmd) string {
	t.Helper()
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%v: %v\n%s%s", cmd, err, out, &stderr)
	}
	return strings.TrimSpace(string(out))
}

func fileText(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func putText(t *testing.T, path, text string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
}

// onlyMatch returns the one file that pattern matches.
func onlyMatch(t *testing.T, pattern string) string {
	t.Helper()
	files, _ := filepath.Glob(pattern)
	if len(files) != 1 {
		t.Fatalf("%s matches %q, want one file", pattern, files)
	}
	return files[0]
}

// startPackaged starts cmd as it is, unlike start, which chooses the flags.
func startPackaged(t *testing.T, name string, cmd *exec.Cmd) *node {
	t.Helper()
	n := &node{t: t, name: name, cmd: cmd, done: make(chan struct{})}
	cmd.Stdout = n
	cmd.Stderr = n
	cmd.WaitDelay = patience
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	go func() { _ = cmd.Wait(); close(n.done) }()
	t.Cleanup(func() {
		_ = cmd.Process.Signal(syscall.SIGTERM) // a wrapper cannot pass SIGKILL on
		kill := time.AfterFunc(patience, func() { _ = cmd.Process.Kill() })
		defer kill.Stop()
		<-n.done
		if t.Failed() {
			t.Logf("%s said:\n%s", name, n.said())
		}
	})
	return n
}

func wantCleanExit(t *testing.T, nodes ...*node) {
	t.Helper()
	for _, n := range nodes {
		if code := n.end(); code != 0 {
			t.Fatalf("%s exited with %d", n.name, code)
		}
	}
}

// packagedHost is a network namespace, in which a packaged node can use its default ports.
type packagedHost struct {
	t         *testing.T
	namespace string
	ip        string // where to send requests
	token     string
}

func newPackagedHosts(t *testing.T, count int) []*packagedHost {
	t.Helper()
	prefix := strings.TrimSuffix(newBridge(t, count).hub, "hub")
	var hosts []*packagedHost
	for i := range count {
		hosts = append(hosts, &packagedHost{t: t, namespace: fmt.Sprintf("%sn%d", prefix, i+1), ip: "127.0.0.1"})
	}
	return hosts
}

// command returns a command that runs in the host's network.
func (h *packagedHost) command(line ...string) *exec.Cmd {
	return exec.Command(find(h.t, "nsenter"), append([]string{"--net=/run/netns/" + h.namespace}, line...)...)
}

// pid returns the process ID of the host's node.
func (h *packagedHost) pid() string {
	h.t.Helper()
	for pid := range strings.FieldsSeq(stdoutOf(h.t, exec.Command(find(h.t, "ip"), "netns", "pids", h.namespace))) {
		if name, _ := os.ReadFile("/proc/" + pid + "/comm"); string(name) == "murmurate\n" {
			return pid
		}
	}
	h.t.Fatal("no node runs in " + h.namespace)
	return ""
}

// terminate sends SIGTERM to the node itself. Buildah would turn the signal into SIGKILL.
func (h *packagedHost) terminate() {
	h.t.Helper()
	run(h.t, "", "kill", "-TERM", h.pid())
}

// send returns the status of a request to the HTTP port, or 0 if there is no answer.
func (h *packagedHost) send(method, path, body string) int {
	request, _ := http.NewRequest(method, "http://"+h.ip+":7380"+path, strings.NewReader(body))
	if h.token != "" {
		request.Header.Set("Authorization", "Bearer "+h.token)
	}
	transport := &http.Transport{DialContext: inside(h.namespace), DisableKeepAlives: true}
	response, err := (&http.Client{Timeout: patience, Transport: transport}).Do(request)
	if err != nil {
		return 0
	}
	defer response.Body.Close()
	_, _ = io.Copy(io.Discard, response.Body)
	return response.StatusCode
}

func (h *packagedHost) check(policy string) int {
	return h.send(http.MethodPost, "/v1/check", fmt.Sprintf(`{"policy":%q,"key":"k"}`, policy))
}

func (h *packagedHost) awaitReady() {
	h.t.Helper()
	testkit.Eventually(h.t, "the node to be ready", func() bool { return h.send(http.MethodGet, "/readyz", "") == http.StatusOK })
}

// wantDefaultLimit checks the default policy, 100 a minute in a sliding window.
func wantDefaultLimit(t *testing.T, check func() int) {
	t.Helper()
	began := time.Now()
	for admitted := 0; ; admitted++ {
		status := check()
		refilled := int(time.Since(began) * 100 / time.Minute)
		switch {
		case status == http.StatusTooManyRequests && admitted >= 100:
			return
		case status != http.StatusOK || admitted > 100+refilled:
			t.Fatalf("status %d after %d admitted checks, want a limit of 100", status, admitted)
		}
	}
}

// planPolicy can be appended to a packaged configuration. Its quota needs a
// writable data directory and the time zone database.
const planPolicy = `  - name: plan
    limits: [{algorithm: quota, rate: 30/year, timezone: America/Sao_Paulo}]
`

// wantPlanAdmits sends 40 checks of planPolicy to hosts in turn, of which want must pass.
func wantPlanAdmits(t *testing.T, want int, hosts ...*packagedHost) {
	t.Helper()
	for i := range 40 {
		expected := http.StatusForbidden
		if i < want {
			expected = http.StatusOK
		}
		if status := hosts[i%len(hosts)].check("plan"); status != expected {
			t.Fatalf("check %d of the quota: status %d, want %d", i+1, status, expected)
		}
	}
}
