package e2e

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
)

// patience bounds every wait for something that must happen in the end.
const patience = testkit.Timeout

// program is the binary under test: built from this tree, unless E2E_PROGRAM names another.
var program string

// buildDir holds the binaries that tests share. It is removed after the last test.
var buildDir string

func TestMain(m *testing.M) {
	if seed := os.Getenv(holderJoins); seed != "" { // see TestKilledHolder
		os.Exit(holdSlot(seed))
	}
	os.Exit(build(m))
}

func build(m *testing.M) int {
	dir, err := os.MkdirTemp("", "murmurate-e2e-")
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	defer os.RemoveAll(dir)
	buildDir = dir
	program = os.Getenv("E2E_PROGRAM")
	if program != "" {
		return m.Run()
	}
	program = filepath.Join(dir, "murmurate")
	out, err := exec.Command("go", "build", "-ldflags=-s -w", "-o", program, "../cmd/murmurate").CombinedOutput()
	if err != nil {
		fmt.Fprintf(os.Stderr, "building the program: %v\n%s", err, out)
		return 1
	}
	return m.Run()
}

// node is a running process.
type node struct {
	t      *testing.T
	name   string
	http   string // host:port
	gossip string
	peer   string
	cmd    *exec.Cmd

	listening chan struct{} // closed when it has printed its addresses
	ready     chan struct{} // closed when it has said "ready"
	done      chan struct{} // closed when it has ended

	mu  sync.Mutex
	log bytes.Buffer // stdout and stderr
	tee io.Writer    // setup.log
}

// setup is what differs from a node on free loopback ports.
type setup struct {
	name string
	env  []string // MURMURATE_...
	args []string
	by   []string // the command line that runs the program, if something is to stand before it
	// program is the binary to run, if it is not the one built from this tree.
	program string
	// log receives the node's output, which a failing test then does not print.
	log io.Writer
}

// start runs `serve` on free ports and waits until it listens.
func start(t *testing.T, s setup) *node {
	t.Helper()
	n := spawn(t, s)
	n.await(n.listening, "listen")
	return n
}

// spawn is start without the wait. The node's addresses are known once it listens.
func spawn(t *testing.T, s setup) *node {
	t.Helper()
	if testing.Short() {
		t.Skip("starts processes")
	}
	args := append([]string{"serve", "--name", s.name, "--http", "127.0.0.1:0", "--peer", "127.0.0.1:0"}, s.args...)
	if !strings.Contains(strings.Join(s.args, " "), "--gossip") {
		args = append(args, "--gossip", "127.0.0.1:0")
	}
	// Peers and clients keep calling a node that was killed. With port 0, they could reach
	// a node of another test, and a restart could find the address taken.
	for i, arg := range args {
		if arg != "127.0.0.1:0" {
			continue
		}
		overridden := slices.Contains(args[i:], args[i-1])
		if !overridden {
			args[i] = testkit.FreeAddr(t)
		}
	}
	n := &node{t: t, name: s.name, tee: s.log, listening: make(chan struct{}), ready: make(chan struct{}), done: make(chan struct{})}
	line := slices.Concat(s.by, []string{cmp.Or(s.program, program)}, args)
	n.cmd = exec.Command(line[0], line[1:]...)
	n.cmd.Env = append(os.Environ(), s.env...)
	stdout, err := n.cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	n.cmd.Stderr = n
	if err := n.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	read := make(chan struct{})
	go func() { defer close(read); n.follow(stdout) }()
	go func() { <-read; _ = n.cmd.Wait(); close(n.done) }()
	t.Cleanup(func() {
		_ = n.cmd.Process.Kill()
		<-n.done
		if t.Failed() && s.log == nil {
			t.Logf("%s said:\n%s", n.name, n.said())
		}
	})
	return n
}

// runUntilCleanup starts a program other than a node. If the test fails, it logs the program's output.
func runUntilCleanup(t *testing.T, cmd *exec.Cmd) {
	t.Helper()
	var said bytes.Buffer
	cmd.Stderr = &said
	if cmd.Stdout == nil {
		cmd.Stdout = &said
	}
	testkit.Must(t, cmd.Start())
	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
		if t.Failed() && said.Len() > 0 {
			t.Logf("%s said:\n%s", filepath.Base(cmd.Path), &said)
		}
	})
}

var listener = regexp.MustCompile(`^(http|gossip|peer)\s.*?((?:\d+\.\d+\.\d+\.\d+|\[::\]):\d+)`)

// follow reads the addresses and the word "ready" from the node's output.
func (n *node) follow(stdout io.Reader) {
	lines := bufio.NewScanner(stdout)
	for lines.Scan() {
		line := lines.Text()
		_, _ = n.Write([]byte(line + "\n"))
		if found := listener.FindStringSubmatch(line); found != nil {
			*map[string]*string{"http": &n.http, "gossip": &n.gossip, "peer": &n.peer}[found[1]] = found[2]
			if n.http != "" && n.gossip != "" && n.peer != "" {
				select {
				case <-n.listening:
				default:
					close(n.listening)
				}
			}
		}
		if strings.HasPrefix(line, "ready") {
			close(n.ready)
		}
	}
}

// Write appends to what the node has said.
func (n *node) Write(p []byte) (int, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.tee != nil {
		_, _ = n.tee.Write(p)
	}
	return n.log.Write(p)
}

func (n *node) said() string {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.log.String()
}

func (n *node) await(event <-chan struct{}, what string) {
	n.t.Helper()
	select {
	case <-event:
	case <-n.done:
		n.t.Fatalf("%s ended before it could %s:\n%s", n.name, what, n.said())
	case <-time.After(patience):
		n.t.Fatalf("%s did not %s within %v:\n%s", n.name, what, patience, n.said())
	}
}

// signal sends s to the node. After sigStop it waits until the node has stopped, where /proc shows that.
func (n *node) signal(s syscall.Signal) {
	n.t.Helper()
	if err := n.cmd.Process.Signal(s); err != nil {
		n.t.Fatal(err)
	}
	if s == sigStop && runtime.GOOS == "linux" {
		n.eventually("stop", func() bool { return stopped(n.t, n.cmd.Process.Pid) })
	}
}

// end waits for the process to end and returns its exit code.
func (n *node) end() int {
	n.t.Helper()
	select {
	case <-n.done:
	case <-time.After(patience):
		n.t.Fatalf("%s did not end within %v:\n%s", n.name, patience, n.said())
	}
	return n.cmd.ProcessState.ExitCode()
}

// cluster starts size nodes as each says, all of which join the first, and
// waits until each is ready and counts all others as reachable.
func cluster(t *testing.T, size int, each setup) []*node {
	t.Helper()
	var nodes []*node
	for i := range size {
		s := setup{name: fmt.Sprintf("n%d", i+1), env: each.env, args: each.args}
		if i > 0 {
			s.args = append(slices.Clone(s.args), "--join", nodes[0].gossip)
		}
		nodes = append(nodes, start(t, s))
	}
	for _, n := range nodes {
		n.await(n.ready, "become ready")
		n.eventually(fmt.Sprintf("see %d active members", size), func() bool { return n.active() == size })
	}
	digest := nodes[0].status().Digest
	for _, n := range nodes {
		n.eventually("agree on the ring", func() bool { return n.status().Digest == digest })
	}
	return nodes
}

// eventually polls for a state of the node that must come.
func (n *node) eventually(what string, holds func() bool) {
	n.t.Helper()
	testkit.Eventually(n.t, n.name+" to "+what, holds)
}

type clusterStatus struct {
	Self    string `json:"self"`
	Digest  string `json:"digest"`
	Owner   string `json:"owner"`
	Members []struct {
		ID        string  `json:"id"`
		State     string  `json:"state"`
		Reachable bool    `json:"reachable"`
		Owned     float64 `json:"owned"`
		Keys      *int    `json:"keys"` // of Self alone
	} `json:"members"`
}

func (n *node) status() clusterStatus { return n.statusOf("") }

func (n *node) statusOf(query string) clusterStatus {
	n.t.Helper()
	var s clusterStatus
	body := n.get("/v1/cluster" + query)
	if err := json.Unmarshal(body, &s); err != nil {
		n.t.Fatalf("/v1/cluster: %v in %s", err, body)
	}
	return s
}

// active counts the active members that the node reaches.
func (n *node) active() int {
	count := 0
	for _, m := range n.status().Members {
		if m.State == "active" && m.Reachable {
			count++
		}
	}
	return count
}

func (n *node) get(path string) []byte {
	n.t.Helper()
	resp, err := client.Get("http://" + n.http + path)
	if err != nil {
		n.t.Fatal(err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		n.t.Fatal(err)
	}
	return body
}

var client = &http.Client{
	Timeout: patience,
	Transport: &http.Transport{
		MaxIdleConnsPerHost: 64,
		// A node ends a connection on which nothing has come for 5 s. The transport
		// dials some that it then keeps in reserve, and a check that is sent on one
		// just as it ends is lost.
		IdleConnTimeout: 4 * time.Second,
		DialContext:     dial,
	},
}

type dialer func(ctx context.Context, network, addr string) (net.Conn, error)

// ways are the dialers of addresses that are not this process's own loopback.
var ways sync.Map

func dial(ctx context.Context, network, addr string) (net.Conn, error) {
	if way, ok := ways.Load(addr); ok {
		return way.(dialer)(ctx, network, addr)
	}
	return (&net.Dialer{}).DialContext(ctx, network, addr)
}

// answer is the part of a decision that the tests look at.
type answer struct {
	Status       int
	Header       http.Header
	Allowed      bool   `json:"allowed"`
	Remaining    int64  `json:"remaining"`
	RetryAfterMS int64  `json:"retry_after_ms"`
	Source       string `json:"source"`
	Lease        string `json:"lease"`
	Receipt      string `json:"receipt"`
	Elapsed      time.Duration
}

var errNoDecision = errors.New("no decision")

// check posts one check. Errors are the connection's, or an answer that is
// no decision.
func check(addr, body string) (answer, error) { return send(addr, "/v1/check", body) }

// send is check for any route that answers with a decision.
func send(addr, path, body string) (answer, error) {
	began := time.Now()
	req, err := http.NewRequestWithContext(context.Background(), http.MethodPost, "http://"+addr+path, strings.NewReader(body))
	if err != nil {
		return answer{}, err
	}
	resp, err := client.Do(req)
	if err != nil {
		return answer{}, err
	}
	defer resp.Body.Close()
	raw, err := io.ReadAll(resp.Body)
	if err != nil {
		return answer{}, err
	}
	a := answer{Status: resp.StatusCode, Header: resp.Header, Elapsed: time.Since(began)}
	if err := json.Unmarshal(raw, &a); err != nil {
		return a, fmt.Errorf("%w: %d %s", errNoDecision, resp.StatusCode, raw)
	}
	if a.Status != http.StatusOK && a.Status != http.StatusTooManyRequests {
		return a, fmt.Errorf("%w: %d %s", errNoDecision, resp.StatusCode, raw)
	}
	return a, nil
}

// address returns where a ready node has opened an optional listener: "redis" or "grpc".
func (n *node) address(listener string) string {
	n.t.Helper()
	found := regexp.MustCompile(`(?m)^` + listener + `\s.*?(127\.0\.0\.1:\d+)`).FindStringSubmatch(n.said())
	if found == nil {
		n.t.Fatalf("%s printed no %s address", n.name, listener)
	}
	return found[1]
}

func (n *node) check(body string) answer {
	n.t.Helper()
	a, err := check(n.http, body)
	if err != nil {
		n.t.Fatal(err)
	}
	return a
}

// exact reports whether the key's owner has decided, now or a moment ago.
func (a answer) exact() bool {
	return a.Source == "owner" || a.Source == "lease" || a.Source == "denied_cache"
}
