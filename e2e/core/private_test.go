package core

import (
	"bufio"
	"context"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit"
)

// productionFile has listeners that are taken, and certificates that do not exist here.
const productionFile = `
node: {name: production, data_dir: %[1]s/data}
http:
  listen: %[2]s
  auth_tokens: [0123456789abcdef0123456789abcdef]
  check_tokens: [fedcba9876543210fedcba9876543210]
  shutdown_delay: 10m
  tls: {cert: %[1]s/cert.pem, key: %[1]s/key.pem}
cluster: {gossip: "%[3]s", join: ["%[3]s"], role: client}
redis: {listen: "%[2]s"}
grpc: {listen: "%[2]s", domains_dir: %[1]s/rules}
webhook: {url: "http://%[2]s/hook", include_keys: true}
policies:
  - name: plan
    limits: [{algorithm: quota, rate: 1/year, notify_at: [100%%]}]
`

func TestPrivateNodeLeavesTheDeploymentAlone(t *testing.T) {
	t.Parallel()
	production := harness.Start(t, harness.Setup{Name: "production"})
	dir := t.TempDir()
	file := filepath.Join(t.TempDir(), "murmurate.yaml")
	if err := os.WriteFile(file, fmt.Appendf(nil, productionFile, dir, production.HTTP, production.Gossip), 0o600); err != nil {
		t.Fatal(err)
	}

	ctx, cancel := context.WithTimeout(t.Context(), harness.Patience)
	defer cancel()
	cmd := exec.CommandContext(ctx, harness.Program(t), "serve", "--private", "--config", file)
	cmd.Env = []string{"TMPDIR=" + dir, "MURMURATE_CLUSTER_SECRET_FILE=" + dir + "/secret"}
	stdin, err := cmd.StdinPipe()
	testkit.Must(t, err)
	stdout, err := cmd.StdoutPipe()
	testkit.Must(t, err)
	stderr, err := cmd.StderrPipe()
	testkit.Must(t, err)
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	line, err := bufio.NewReader(stdout).ReadString('\n')
	if err != nil {
		log, _ := bufio.NewReader(stderr).ReadString(0)
		t.Fatalf("no address: %v\n%s", err, log)
	}
	address := strings.TrimPrefix(strings.TrimSpace(line), "http://")

	if runtime.GOOS == "linux" && hasUDPSocket(t, cmd.Process.Pid) {
		t.Error("the node has a UDP socket, for which Windows may have no port")
	}
	for _, want := range []int{http.StatusOK, http.StatusForbidden} {
		got, err := harness.Check(address, `{"policy":"plan","key":"acme"}`)
		if got.Status != want {
			t.Errorf("got status %d and error %v, want %d", got.Status, err, want)
		}
	}
	if members := len(production.Status().Members); members != 1 {
		t.Errorf("the production cluster has %d members", members)
	}

	// A parent that is killed closes all of its pipes.
	_ = stderr.Close()
	_ = stdout.Close()
	_ = stdin.Close()
	if err := cmd.Wait(); err != nil {
		t.Errorf("the node did not stop by itself: %v", err)
	}
	left, err := os.ReadDir(dir)
	testkit.Must(t, err)
	if len(left) > 0 {
		t.Errorf("the node left files behind: %v", left)
	}
}

// hasUDPSocket reads Linux's /proc.
func hasUDPSocket(t *testing.T, pid int) bool {
	t.Helper()
	inodes := make(map[string]bool)
	for _, table := range testkit.Value(filepath.Glob("/proc/net/udp*")) {
		for line := range strings.Lines(string(testkit.Value(os.ReadFile(table)))) {
			const inodeColumn = 9
			inodes["socket:["+strings.Fields(line)[inodeColumn]+"]"] = true
		}
	}
	for _, descriptor := range testkit.Value(filepath.Glob(fmt.Sprintf("/proc/%d/fd/*", pid))) {
		if target, _ := os.Readlink(descriptor); inodes[target] {
			return true
		}
	}
	return false
}

func TestPrivateNodeRefusesToJoin(t *testing.T) {
	t.Parallel()
	out, err := exec.CommandContext(t.Context(), harness.Program(t), "serve", "--private", "--join", "127.0.0.1:1").CombinedOutput()
	if err == nil || !strings.Contains(string(out), "--private can be combined only with --config") {
		t.Errorf("got error %v and output %s", err, out)
	}
}

func TestStartLogNamesVersionPoliciesAndDashboard(t *testing.T) {
	t.Parallel()
	n := harness.Start(t, harness.Setup{Name: "a", Args: []string{"--config", "../../examples/murmurate.yaml"}})
	n.Eventually("log its start", func() bool { return strings.Contains(n.Output(), "murmurate started") })
	for _, want := range []string{" version=v", ` policies="api, login"`, " dashboard=http://" + n.HTTP + "/ui/"} {
		if !strings.Contains(n.Output(), want) {
			t.Errorf("the log lacks %s", want)
		}
	}
}
