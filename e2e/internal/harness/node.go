package harness

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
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

// Patience bounds every wait for something that must happen in the end.
const Patience = testkit.Timeout

// Node is a running process.
type Node struct {
	T      *testing.T
	Name   string
	HTTP   string // host:port
	Gossip string
	Peer   string
	Cmd    *exec.Cmd

	Listening chan struct{} // closed when it has printed its addresses
	Ready     chan struct{} // closed when it has said "ready"
	Done      chan struct{} // closed when it has ended

	mu  sync.Mutex
	log bytes.Buffer // stdout and stderr
	tee io.Writer    // Setup.Log
}

// Setup is what differs from a node on free loopback ports.
type Setup struct {
	Name    string
	Env     []string // MURMURATE_...
	Args    []string
	Wrapper []string // the command line that runs the program, if something is to stand before it
	// Program is the binary to run, if it is not the one built from this tree.
	Program string
	// Log receives the node's output, which a failing test then does not print.
	Log io.Writer
}

// Start runs `serve` on free ports and waits until it listens.
func Start(t *testing.T, s Setup) *Node {
	t.Helper()
	n := Spawn(t, s)
	n.Await(n.Listening, "listen")
	return n
}

// Spawn is Start without the wait. The node's addresses are known once it listens.
func Spawn(t *testing.T, s Setup) *Node {
	t.Helper()
	StartsProcesses(t)
	args := append([]string{"serve", "--name", s.Name, "--http", "127.0.0.1:0", "--peer", "127.0.0.1:0"}, s.Args...)
	if !strings.Contains(strings.Join(s.Args, " "), "--gossip") {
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
	n := &Node{T: t, Name: s.Name, tee: s.Log, Listening: make(chan struct{}), Ready: make(chan struct{}), Done: make(chan struct{})}
	if s.Program == "" {
		s.Program = Program(t)
	}
	line := slices.Concat(s.Wrapper, []string{s.Program}, args)
	n.Cmd = exec.Command(line[0], line[1:]...)
	n.Cmd.Env = slices.Concat(os.Environ(), []string{OwnState(t)}, s.Env)
	stdout, err := n.Cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	n.Cmd.Stderr = n
	if err := n.Cmd.Start(); err != nil {
		t.Fatal(err)
	}
	read := make(chan struct{})
	go func() { defer close(read); n.follow(stdout) }()
	go func() { <-read; _ = n.Cmd.Wait(); close(n.Done) }()
	t.Cleanup(func() {
		_ = n.Cmd.Process.Kill()
		<-n.Done
		if t.Failed() && s.Log == nil {
			t.Logf("%s said:\n%s", n.Name, n.Output())
		}
	})
	return n
}

// OwnState returns the environment variable that gives a daemon an empty state directory.
func OwnState(t *testing.T) string {
	t.Helper()
	return stateVariable + "=" + t.TempDir()
}

const stateVariable = "XDG_STATE_HOME"

var listener = regexp.MustCompile(`^(http|gossip|peer)\s.*?((?:\d+\.\d+\.\d+\.\d+|\[::\]):\d+)`)

// follow reads the addresses and the word "ready" from the node's output.
func (n *Node) follow(stdout io.Reader) {
	lines := bufio.NewScanner(stdout)
	for lines.Scan() {
		line := lines.Text()
		_, _ = n.Write([]byte(line + "\n"))
		if found := listener.FindStringSubmatch(line); found != nil {
			*map[string]*string{"http": &n.HTTP, "gossip": &n.Gossip, "peer": &n.Peer}[found[1]] = found[2]
			if n.HTTP != "" && n.Gossip != "" && n.Peer != "" {
				select {
				case <-n.Listening:
				default:
					close(n.Listening)
				}
			}
		}
		if strings.HasPrefix(line, "ready") {
			close(n.Ready)
		}
	}
}

// Write appends to what the node has said.
func (n *Node) Write(p []byte) (int, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.tee != nil {
		_, _ = n.tee.Write(p)
	}
	return n.log.Write(p)
}

// Output returns what the node has written to stdout and stderr.
func (n *Node) Output() string {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.log.String()
}

// AwaitReady waits until the node has said that it is ready.
func (n *Node) AwaitReady() {
	n.T.Helper()
	n.Await(n.Ready, "become ready")
}

// Await waits for an event of the node, and fails the test if the node ends first.
func (n *Node) Await(event <-chan struct{}, what string) {
	n.T.Helper()
	select {
	case <-event:
	case <-n.Done:
		n.T.Fatalf("%s ended before it could %s:\n%s", n.Name, what, n.Output())
	case <-time.After(Patience):
		n.T.Fatalf("%s did not %s within %v:\n%s", n.Name, what, Patience, n.Output())
	}
}

// Signal sends s to the node. After SigStop it waits until the node has stopped, where /proc shows that.
func (n *Node) Signal(s syscall.Signal) {
	n.T.Helper()
	if err := n.Cmd.Process.Signal(s); err != nil {
		n.T.Fatal(err)
	}
	if s == SigStop && runtime.GOOS == "linux" {
		n.Eventually("stop", func() bool { return stopped(n.T, n.Cmd.Process.Pid) })
	}
}

// Wait waits for the process to end and returns its exit code.
func (n *Node) Wait() int {
	n.T.Helper()
	select {
	case <-n.Done:
	case <-time.After(Patience):
		n.T.Fatalf("%s did not end within %v:\n%s", n.Name, Patience, n.Output())
	}
	return n.Cmd.ProcessState.ExitCode()
}

// Eventually polls for a state of the node that must come.
func (n *Node) Eventually(what string, holds func() bool) {
	n.T.Helper()
	testkit.Eventually(n.T, n.Name+" to "+what, holds)
}

// Address returns where a ready node has opened an optional listener: "redis" or "grpc".
func (n *Node) Address(listener string) string {
	n.T.Helper()
	found := regexp.MustCompile(`(?m)^` + listener + `\s.*?(127\.0\.0\.1:\d+)`).FindStringSubmatch(n.Output())
	if found == nil {
		n.T.Fatalf("%s printed no %s address", n.Name, listener)
	}
	return found[1]
}

// stopped reports whether no thread of a process runs.
func stopped(t *testing.T, pid int) bool {
	t.Helper()
	threads, err := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/stat", pid))
	if err != nil || len(threads) == 0 {
		t.Fatalf("no threads of %d: %v", pid, err)
	}
	for _, thread := range threads {
		if stat, err := os.ReadFile(thread); err == nil && !strings.Contains(string(stat), ") T ") {
			return false
		}
	}
	return true
}

// AwaitLog waits until the node's output contains text.
func (n *Node) AwaitLog(text string) {
	n.T.Helper()
	n.Eventually("log "+text, func() bool { return strings.Contains(n.Output(), text) })
}

// SignalAll sends a signal to each of the nodes.
func SignalAll(nodes []*Node, s syscall.Signal) {
	for _, n := range nodes {
		n.Signal(s)
	}
}

// IsClosed reports whether an event has happened.
func IsClosed(event <-chan struct{}) bool {
	select {
	case <-event:
		return true
	default:
		return false
	}
}

// StartPackaged starts cmd as it is, unlike Start, which chooses the flags.
func StartPackaged(t *testing.T, name string, cmd *exec.Cmd) *Node {
	t.Helper()
	n := &Node{T: t, Name: name, Cmd: cmd, Done: make(chan struct{})}
	cmd.Stdout = n
	cmd.Stderr = n
	cmd.WaitDelay = Patience
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	go func() { _ = cmd.Wait(); close(n.Done) }()
	t.Cleanup(func() {
		_ = cmd.Process.Signal(syscall.SIGTERM) // a wrapper cannot pass SIGKILL on
		kill := time.AfterFunc(Patience, func() { _ = cmd.Process.Kill() })
		defer kill.Stop()
		<-n.Done
		if t.Failed() {
			t.Logf("%s said:\n%s", name, n.Output())
		}
	})
	return n
}
