package deploy

import (
	"fmt"
	"io"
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

// onlyMatch returns the one file that pattern matches.
func onlyMatch(t *testing.T, pattern string) string {
	t.Helper()
	files, _ := filepath.Glob(pattern)
	if len(files) != 1 {
		t.Fatalf("%s matches %q, want one file", pattern, files)
	}
	return files[0]
}

func wantCleanExit(t *testing.T, nodes ...*harness.Node) {
	t.Helper()
	for _, n := range nodes {
		if code := n.Wait(); code != 0 {
			t.Fatalf("%s exited with %d", n.Name, code)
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
	prefix := strings.TrimSuffix(harness.NewBridge(t, count).Hub, "hub")
	var hosts []*packagedHost
	for i := range count {
		hosts = append(hosts, &packagedHost{t: t, namespace: fmt.Sprintf("%sn%d", prefix, i+1), ip: "127.0.0.1"})
	}
	return hosts
}

// command returns a command that runs in the host's network.
func (h *packagedHost) command(line ...string) *exec.Cmd {
	return exec.Command(harness.Find(h.t, "nsenter"), append([]string{"--net=/run/netns/" + h.namespace}, line...)...)
}

// pid returns the process ID of the host's node.
func (h *packagedHost) pid() string {
	h.t.Helper()
	for pid := range strings.FieldsSeq(harness.StdoutOf(h.t, exec.Command(harness.Find(h.t, "ip"), "netns", "pids", h.namespace))) {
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
	harness.Run(h.t, "", "kill", "-TERM", h.pid())
}

// send returns the status of a request to the HTTP port, or 0 if there is no answer.
func (h *packagedHost) send(method, path, body string) int {
	request, _ := http.NewRequest(method, "http://"+h.ip+":7380"+path, strings.NewReader(body))
	if h.token != "" {
		request.Header.Set("Authorization", "Bearer "+h.token)
	}
	transport := &http.Transport{DialContext: harness.DialInside(h.namespace), DisableKeepAlives: true}
	response, err := (&http.Client{Timeout: harness.Patience, Transport: transport}).Do(request)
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
