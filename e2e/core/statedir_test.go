package core

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit"
)

const yearlyPolicy = "policies: [{name: api, limits: [{algorithm: fixed_window, rate: 100/year, align: first}]}]"

// user starts daemons that have one home, and no data directory.
type user struct {
	t            *testing.T
	home, config string
}

func newUser(t *testing.T) user {
	t.Helper()
	if runtime.GOOS == "windows" {
		t.Skip("needs SIGTERM")
	}
	return user{t: t, home: t.TempDir(), config: harness.TempFile(t, yearlyPolicy)}
}

func (u user) serve(name string, env []string, args ...string) *harness.Node {
	u.t.Helper()
	n := harness.Start(u.t, harness.Setup{
		Name: name,
		Env:  slices.Concat([]string{"XDG_STATE_HOME=", "HOME=" + u.home}, env),
		Args: slices.Concat([]string{"--config", u.config}, args),
	})
	n.AwaitReady()
	return n
}

func stopInOrder(n *harness.Node) {
	n.T.Helper()
	n.Signal(syscall.SIGTERM)
	if code := n.Wait(); code != 0 {
		n.T.Fatalf("%s exited with %d", n.Name, code)
	}
}

// wantCall makes a call, which must be the key's nth.
func wantCall(n *harness.Node, key string, nth int) {
	n.T.Helper()
	a := n.Check(fmt.Sprintf(`{"policy":"api","key":%q}`, key))
	if !a.Exact() || int(a.Remaining) != 100-nth {
		n.T.Fatalf("%s answered %+v, want call %d", n.Name, a, nth)
	}
}

func TestLoneDaemonKeepsCountsAndBlocks(t *testing.T) {
	t.Parallel()
	u := newUser(t)
	n := u.serve("n1", nil)
	wantCall(n, "alice@example.com", 1)
	n.PostJSON("/v1/reset", `{"policy":"api","all":true}`, new(any))
	wantCall(n, "alice@example.com", 1)
	n.SetOverride("api", "mallory@example.com", `{"blocked":true}`)
	stopInOrder(n)
	wantPrivateFiles(t, u.home, "example.com")

	n = u.serve("n1", nil, "--fresh")
	wantCall(n, "alice@example.com", 1)
	wantCall(n, "mallory@example.com", 1)
	stopInOrder(n)

	n = u.serve("n1", []string{"MURMURATE_CLUSTER_SECRET=a secret of enough length"})
	wantCall(n, "alice@example.com", 1)
	n.AwaitLog("another identity key")
	stopInOrder(n)

	n = u.serve("n1", nil)
	wantCall(n, "alice@example.com", 2)
	n.Signal(syscall.SIGKILL)
	n.Wait()

	if !u.serve("n1", nil).Denies("api", "mallory@example.com") {
		t.Error("the block is gone")
	}
}

// wantPrivateFiles requires files below home that only their owner can read, and that lack a text.
func wantPrivateFiles(t *testing.T, home, text string) {
	t.Helper()
	files := 0
	testkit.Must(t, filepath.WalkDir(home, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || path == home {
			return err
		}
		if mode := testkit.Value(entry.Info()).Mode(); mode.Perm()&0o077 != 0 {
			t.Errorf("%s has the mode %v", path, mode)
		}
		if !entry.IsDir() {
			files++
			if strings.Contains(harness.ReadFile(t, path), text) {
				t.Errorf("%s contains %q", path, text)
			}
		}
		return nil
	}))
	if files == 0 {
		t.Error("the home has no files")
	}
}

func TestLoneDaemonsOfOneUser(t *testing.T) {
	t.Parallel()
	u := newUser(t)
	serveAt := func(addr string) *harness.Node { return u.serve("", nil, "--http", addr) }
	first := serveAt(testkit.FreeAddr(t))
	second := serveAt(testkit.FreeAddr(t))
	wantCall(first, "k", 1)
	wantCall(first, "k", 2)
	wantCall(second, "k", 1)
	stopInOrder(first)
	stopInOrder(second)
	wantCall(serveAt(second.HTTP), "k", 2)
	wantCall(serveAt(first.HTTP), "k", 3)
}

// The first node of the tutorial's cluster has no --join.
func TestLoneDaemonFoundsAndJoinsClusters(t *testing.T) {
	t.Parallel()
	u := newUser(t)
	n1 := u.serve("n1", nil)
	n2 := u.serve("n2", nil, "--join", n1.Gossip)
	wantCall(n1, "k", 1)
	wantCall(n2, "k", 2)
	n1.Eventually("have a peer", func() bool { return harness.Agreed([]*harness.Node{n1, n2}) })
	harness.SignalAll([]*harness.Node{n1, n2}, syscall.SIGKILL)
	n1.Wait()

	n1 = u.serve("n1", nil)
	if members := n1.Status().Members; len(members) != 1 {
		t.Errorf("the node remembers the members %+v", members)
	}
	wantCall(n1, "other", 1)
	stopInOrder(n1)

	n3 := u.serve("n3", nil)
	wantCall(n3, "third", 1)
	wantCall(u.serve("n1", nil, "--join", n3.Gossip), "third", 2)
}

func TestLoneDaemonWithoutWritableHome(t *testing.T) {
	t.Parallel()
	u := newUser(t)
	// Unlike a file mode, this also stops root.
	for _, name := range []string{".local", "Library"} {
		testkit.Must(t, os.WriteFile(filepath.Join(u.home, name), nil, 0o400))
	}
	n := u.serve("n1", nil)
	n.AwaitLog("cannot use the state directory")
	wantCall(n, "k", 1)
	n.SetOverride("api", "k", `{"blocked":true}`)
	stopInOrder(n)
}

// The manual says to do this when a first quota needs a data directory.
func TestStateDirectoryBecomesDataDirectory(t *testing.T) {
	t.Parallel()
	u := newUser(t)
	state := t.TempDir()
	n := u.serve("n1", []string{"XDG_STATE_HOME=" + state})
	wantCall(n, "k", 1)
	n.SetOverride("api", "blocked", `{"blocked":true}`)
	stopInOrder(n)

	folders := testkit.Value(filepath.Glob(filepath.Join(state, "murmurate", "name-n1", "*")))
	n = u.serve("n1", nil, "--data-dir", folders[0])
	wantCall(n, "k", 2)
	if !n.Denies("api", "blocked") {
		t.Error("the block is gone")
	}
}

func TestStopThatLosesCountersFails(t *testing.T) {
	t.Parallel()
	u := newUser(t)
	n1 := u.serve("n1", []string{"MURMURATE_NODE_SHUTDOWN_TIMEOUT=5s"})
	n2 := u.serve("n2", nil, "--join", n1.Gossip)
	n1.Eventually("have a peer", func() bool { return harness.Agreed([]*harness.Node{n1, n2}) })
	n2.Signal(harness.SigStop)
	n1.AwaitLog("member is down")
	n1.Check(`{"policy":"api","key":"only-n1-has-this"}`)
	n1.Signal(syscall.SIGTERM)
	if code := n1.Wait(); code != 1 || !strings.Contains(n1.Output(), "counters may be lost") {
		t.Errorf("n1 exited with %d, want 1 and the reason", code)
	}
}
