package e2e

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
)

// The commits of releases 0.1 to 0.4. Only the last can run in one cluster with this version, and only
// it can read today's data directories.
const (
	firstRelease  = "475bc80"
	secondRelease = "069f779"
	thirdRelease  = "0464bef"
	lastRelease   = "d468645"
)

// oldDeadline is for the nodes of releases 0.1 and 0.2. They give up on a slow peer or disk
// after 50 ms and never correct that call, so on a busy machine they miscount by themselves.
const oldDeadline = "MURMURATE_CLUSTER_DEADLINE=1s"

// buildingCommit keeps a test from using a binary that another test is still building.
var buildingCommit sync.Mutex

// buildCommit builds the program at a commit from the repository's history. All tests share the binary.
func buildCommit(t *testing.T, commit string) string {
	t.Helper()
	if testing.Short() {
		t.Skip("starts processes")
	}

	buildingCommit.Lock()
	defer buildingCommit.Unlock()
	binary := filepath.Join(buildDir, "murmurate-"+commit)
	if _, err := os.Stat(binary); err == nil {
		return binary
	}

	dir := t.TempDir()
	run := func(in string, line ...string) error {
		cmd := exec.CommandContext(t.Context(), line[0], line[1:]...)
		cmd.Dir = in
		if out, err := cmd.CombinedOutput(); err != nil {
			return fmt.Errorf("%s: %w: %s", strings.Join(line, " "), err, out)
		}
		return nil
	}
	archive := filepath.Join(dir, "source.tar")
	if err := run("..", "git", "archive", "-o", archive, commit); err != nil {
		if os.Getenv("CI") == "true" {
			t.Fatalf("CI needs the full git history: %v", err)
		}
		t.Skipf("needs commit %s; in a shallow clone, run `git fetch --unshallow`: %v", commit, err)
	}
	for _, line := range [][]string{
		{"tar", "-xf", archive},
		// With -trimpath, the build cache applies although dir differs in each run.
		{"go", "build", "-buildvcs=false", "-trimpath", "-ldflags=-s -w", "-o", binary, "./cmd/murmurate"},
	} {
		if err := run(dir, line...); err != nil {
			t.Fatal(err)
		}
	}
	return binary
}

// TestUpgrade checks what docs/upgrading-older.md says, with the real binaries of those releases.
// It starts many nodes, so it does not run in parallel with other tests.
func TestUpgrade(t *testing.T) {
	testkit.FullOnly(t)
	first := buildCommit(t, firstRelease)
	second := buildCommit(t, secondRelease)
	third := buildCommit(t, thirdRelease)

	// The cases mostly wait, so more run at once than -parallel allows on two cores.
	// All at once would starve the old nodes of CPU.
	slots := make(chan struct{}, 4)
	var cases sync.WaitGroup
	defer cases.Wait()
	run := func(name, old string, disks bool, test func(*upgrade)) {
		slots <- struct{}{}
		cases.Go(func() {
			defer func() { <-slots }()
			t.Run(name, func(t *testing.T) { test(newUpgrade(t, old, disks)) })
		})
	}
	fullStop := func(stop func(*upgrade), start func(*upgrade, string)) func(*upgrade) {
		return func(u *upgrade) {
			stop(u)
			start(u, program)
			u.checkData("after the upgrade")
			u.checkRestart()
		}
	}

	run("0.1_rolling", first, true, testRolling)
	run("0.1_rolling_without_directories", first, false, testRollingWithoutDirectories)
	run("0.1_downgrade", first, true, testDowngrade)
	run("0.3_refused", third, true, testNewNodeRefusesOldCluster)
	run("0.3_rolling", third, true, testRollingByMistake)
	run("0.3_downgrade", third, true, testDowngrade)
	all := os.Getenv("E2E_LONG") != "" // see long/upgrade
	for release, old := range map[string]string{"0.1": first, "0.2": second, "0.3": third} {
		run(release+"_stop_together_start_together", old, true, fullStop((*upgrade).stopTogether, (*upgrade).startTogether))
		if all || old == first {
			run(release+"_stop_in_turn_start_in_turn", old, true, fullStop((*upgrade).stopInTurn, (*upgrade).startInTurn))
			run(release+"_kill_start_in_turn", old, true, fullStop((*upgrade).kill, (*upgrade).startInTurn))
		}
		if all {
			run(release+"_stop_in_turn_start_together", old, true, fullStop((*upgrade).stopInTurn, (*upgrade).startTogether))
		}
	}
	if all {
		run("0.1_late_directory", first, true, testLateDirectory)
		run("0.1_new_names", first, true, testNewNames)
		run("0.1_rolling_onto_empty_directory", first, true, testRollingOntoEmptyDirectory)
	}
}

// A new node says why it does not join, and the old cluster goes on counting exactly.
func testNewNodeRefusesOldCluster(u *upgrade) {
	n := spawn(u.t, setup{name: "new", args: []string{"--join", u.nodes["n1"].gossip}})
	n.await(n.listening, "listen")
	n.awaitLog(newRefusesOld)
	n.awaitReadiness(newRefusesOld)
	u.charge(1)
	u.checkData("beside the refused node")
}

// An operator replaces the nodes one at a time, although they refuse each other. No quota is lost.
func testRollingByMistake(u *upgrade) {
	for _, name := range []string{"n3", "n2"} {
		u.stop(name)
		u.start(program, name)
		u.nodes[name].awaitLog(newRefusesOld)
		u.charge(1)
	}
	u.stop("n1")
	u.start(program, "n1")
	u.agree()
	u.checkData("after the rolling upgrade")
}

// The old release stored no member IDs, so the cluster waits for the old names.
func testNewNames(u *upgrade) {
	u.kill()
	for name, s := range u.setups {
		s.name = "new-" + name
		u.setups[name] = s
	}
	u.start(program, upgradeNames...)
	n := u.nodes["n1"]
	for _, other := range u.nodes {
		other.await(other.ready, "become ready")
		other.eventually("reach the others", func() bool { return other.active() == len(u.nodes) })
	}
	u.checkRefused(n)
	for _, name := range upgradeNames {
		n.eventually("evict "+name, func() bool {
			return exec.Command(program, "members", "evict", name, "--server", "http://"+n.http).Run() == nil
		})
	}
	u.checkData("after the evictions")
}

// Quotas on a directory that stays away for cluster.evict_after start from zero. When it
// returns, the higher count wins.
func testLateDirectory(u *upgrade) {
	u.stopInTurn() // which leaves all quotas on n3
	for name, s := range u.setups {
		s.env = append(slices.Clone(s.env), "MURMURATE_CLUSTER_EVICT_AFTER=2s")
		u.setups[name] = s
	}
	u.unprobed = true
	u.start(program, "n1", "n2")
	n := u.nodes["n1"]
	key := u.keys[0]
	if left := u.remaining(n, "plan", key); left != upgradeLimit {
		u.t.Errorf("after the eviction, %s has %d left, want %d", key, left, upgradeLimit)
	}
	n.eventually("admit a call", func() bool { return u.take(n, "plan", key, 1).Allowed })
	u.start(program, "n3")
	u.agree()
	for _, key := range u.keys {
		n.eventually("merge "+key, func() bool { return u.remaining(n, "plan", key) == upgradeLimit-u.used })
	}
}

// The old nodes keep all quotas, and the new nodes refuse them until the last old node
// has been replaced.
func testRolling(u *upgrade) {
	for _, name := range []string{"n3", "n2"} { // in the order of a StatefulSet
		u.stop(name)
		u.start(program, name)
		n := u.nodes[name]
		n.await(n.ready, "become ready")
		n.awaitLog(newRefusesOld)
		n.awaitReadiness(newRefusesOld)
		u.checkRefused(n)
		u.charge(1)
	}
	u.nodes["n1"].awaitLog(oldRefusesNew)
	u.stop("n1")
	u.start(program, "n1")
	u.agree()
	u.checkData("after the rolling upgrade")
	u.checkRestart()
}

// A new node with an empty directory knows nothing of the old cluster's quotas.
func testRollingOntoEmptyDirectory(u *upgrade) {
	u.stop("n3")
	s := u.setups["n3"]
	s.args = append(slices.Clone(s.args[:len(s.args)-1]), u.t.TempDir())
	u.setups["n3"] = s
	u.unprobed = true
	u.start(program, "n3")
	if u.nodes["n3"].denies("thief") {
		u.t.Error("the new node knows an override of the old cluster")
	}
	if left := u.remaining(u.nodes["n3"], "plan", u.keys[0]); left != upgradeLimit {
		u.t.Errorf("the new node has %d left, want %d", left, upgradeLimit)
	}
}

// Old and new nodes are two clusters that each admit the whole limit, and both say why.
func testRollingWithoutDirectories(u *upgrade) {
	u.stop("n3")
	u.start(program, "n3")
	u.stop("n2")
	old := u.nodes["n1"]
	fresh := u.nodes["n3"]
	old.awaitLog(oldRefusesNew)
	old.awaitReadiness("runs a version too far from this node's")
	fresh.awaitLog(newRefusesOld)
	fresh.awaitReadiness(newRefusesOld)
	for _, n := range []*node{old, fresh} {
		n.await(n.ready, "become ready")
		n.eventually("admit the whole limit", func() bool { return u.take(n, "reloaded", "both", upgradeLimit).Allowed })
	}
	u.stop("n1")
	u.start(program, "n1", "n2")
	u.agree()
	if u.nodes["n1"].denies("thief") {
		u.t.Error("an override outlived the old nodes without a data directory")
	}
}

// The old release refuses the directories that the new one has migrated, and leaves them intact.
func testDowngrade(u *upgrade) {
	u.kill()
	u.startTogether(program)
	u.checkData("after the upgrade")
	u.charge(1)
	u.kill()
	for _, name := range upgradeNames {
		s := u.setups[name]
		s.program = u.old
		requireRefusedDirectory(u.t, s)
	}
	u.startTogether(program)
	u.checkData("after the refused downgrade")
}

// requireRefusedDirectory starts an earlier release on a migrated directory.
func requireRefusedDirectory(t *testing.T, s setup) {
	t.Helper()
	n := spawn(t, s)
	select {
	case <-n.done:
	case <-n.listening:
		t.Fatalf("an earlier release has started on a migrated directory: %s", n.said())
	}
	status := n.end()
	// Releases 0.1 and 0.2 fail inside bbolt, which does not name the file.
	atGuard := strings.Contains(n.said(), "murmurate.db") || strings.Contains(n.said(), "loadFreelist")
	if status == 0 || !atGuard {
		t.Errorf("an earlier release must fail at murmurate.db, but said: %s", n.said())
	}
}

// What each side logs about the other.
const (
	newRefusesOld = "stop all old nodes before you start new ones; do not evict them (see docs/upgrading-older.md)"
	oldRefusesNew = "the versions are too far apart"
)

func (n *node) awaitReadiness(text string) {
	n.t.Helper()
	n.eventually("report "+text, func() bool { return strings.Contains(string(n.get("/readyz?verbose")), text) })
}

const (
	upgradePolicies = `policies:
  - {name: reloaded, limits: [{algorithm: fixed_window, rate: 100/24h, align: first}]}
`
	upgradeQuota = `  - {name: plan, limits: [{algorithm: quota, rate: 100/year}]}
`
	upgradeLimit = 100
)

var upgradeNames = []string{"n1", "n2", "n3"}

// upgrade is a cluster whose nodes keep their gossip addresses and data directories while
// their binary changes.
type upgrade struct {
	t      *testing.T
	old    string // the binary of the earlier release
	setups map[string]setup
	nodes  map[string]*node // that run
	keys   []string         // that have used their quota
	used   int              // by each of keys
	// unprobed turns off the probe of the nodes that start from now on.
	unprobed bool
}

// newUpgrade starts a cluster of the old release that has overrides and, with disks, used quotas.
func newUpgrade(t *testing.T, old string, disks bool) *upgrade {
	u := &upgrade{t: t, old: old, setups: map[string]setup{}, nodes: map[string]*node{}}
	policies := upgradePolicies
	if disks {
		policies += upgradeQuota
	}
	base := configured(t, policies)
	seeds := []string{testkit.FreeAddr(t), testkit.FreeAddr(t), testkit.FreeAddr(t)}
	for i, name := range upgradeNames {
		args := append(slices.Clone(base.args), "--gossip", seeds[i], "--join", strings.Join(seeds, ","))
		if disks {
			args = append(args, "--data-dir", t.TempDir())
		}
		u.setups[name] = setup{name: name, args: args}
	}
	u.startTogether(old)
	u.nodes["n1"].put("partner", `{"limits":[{"algorithm":"fixed_window","rate":"500/24h"}],"expires_in":"24h"}`)
	u.nodes["n1"].put("thief", `{"blocked":true}`)
	u.checkData("before the upgrade")
	if disks {
		u.keys = numbered(30)
		u.charge(60)
	}
	return u
}

// take makes one check. Its answer has no status if the node cannot be reached.
func (u *upgrade) take(n *node, policy, key string, cost int) answer {
	a, _ := check(n.http, fmt.Sprintf(`{"policy":%q,"key":%q,"cost":%d}`, policy, key, cost))
	return a
}

// remaining waits until the key's owner answers n, and returns what the key has left.
func (u *upgrade) remaining(n *node, policy, key string) int {
	u.t.Helper()
	var a answer
	n.eventually("reach the owner of "+key, func() bool {
		a = answer{}
		return json.Unmarshal(n.get("/v1/keys/"+policy+"/"+key), &a) == nil && a.Source == "owner"
	})
	return int(a.Remaining)
}

// charge uses cost units of each quota, through n1.
func (u *upgrade) charge(cost int) {
	u.t.Helper()
	n := u.nodes["n1"]
	for _, key := range u.keys {
		// A call that missed its deadline may have been charged, so look before repeating it.
		n.eventually("charge "+key, func() bool {
			return u.remaining(n, "plan", key) == upgradeLimit-u.used-cost || u.take(n, "plan", key, cost).Allowed
		})
	}
	u.used += cost
}

// start starts nodes at the same time, and probes each from the moment that it listens.
func (u *upgrade) start(binary string, names ...string) {
	u.t.Helper()
	for _, name := range names {
		s := u.setups[name]
		s.program = binary
		if binary == u.old {
			s.env = append(slices.Clone(s.env), oldDeadline)
		}
		u.nodes[name] = spawn(u.t, s)
		if u.used > 0 && !u.unprobed {
			u.probe(u.nodes[name], upgradeLimit-u.used+1)
		}
	}
	for _, name := range names {
		u.nodes[name].await(u.nodes[name].listening, "listen")
	}
}

// probe keeps asking n for more than the quotas have left, until n or the test ends.
func (u *upgrade) probe(n *node, cost int) {
	var running sync.WaitGroup
	u.t.Cleanup(running.Wait)
	running.Go(func() {
		select {
		case <-n.listening:
		case <-u.t.Context().Done():
			return
		}
		for i := 0; ; i++ {
			if key := u.keys[i%len(u.keys)]; u.take(n, "plan", key, cost).Allowed {
				u.t.Errorf("%s admitted %s beyond its quota", n.name, key)
			}
			select {
			case <-u.t.Context().Done():
				return
			case <-n.done:
				return
			case <-time.After(25 * time.Millisecond):
			}
		}
	})
}

func (u *upgrade) startTogether(binary string) {
	u.t.Helper()
	u.start(binary, upgradeNames...)
	u.agree()
}

// startInTurn starts each node once the one before is ready. After stopInTurn, only the
// last one has the quotas.
func (u *upgrade) startInTurn(binary string) {
	u.t.Helper()
	for _, name := range upgradeNames {
		u.start(binary, name)
		n := u.nodes[name]
		n.await(n.ready, "become ready")
		for _, key := range u.keys {
			if u.take(n, "plan", key, upgradeLimit-u.used+1).Allowed {
				u.t.Errorf("%s admitted %s beyond its quota", name, key)
			}
		}
	}
	u.agree()
}

func (u *upgrade) agree() {
	u.t.Helper()
	var nodes []*node
	for _, n := range u.nodes {
		n.await(n.ready, "become ready")
		nodes = append(nodes, n)
	}
	testkit.Eventually(u.t, "all nodes to agree", func() bool { return agreed(nodes) })
}

// end sends the nodes a signal at the same time, and waits until they have exited.
func (u *upgrade) end(s syscall.Signal, names ...string) {
	u.t.Helper()
	for _, name := range names {
		u.nodes[name].signal(s)
	}
	for _, name := range names {
		if code := u.nodes[name].end(); code != 0 && s == syscall.SIGTERM {
			u.t.Errorf("%s exited with %d", name, code)
		}
		delete(u.nodes, name)
	}
}

func (u *upgrade) kill()            { u.end(syscall.SIGKILL, upgradeNames...) }
func (u *upgrade) stop(name string) { u.end(syscall.SIGTERM, name) }
func (u *upgrade) stopTogether()    { u.end(syscall.SIGTERM, upgradeNames...) }

func (u *upgrade) stopInTurn() {
	for _, name := range upgradeNames {
		u.stop(name)
	}
}

// checkData checks that every node finds the overrides and the exact count of each quota.
func (u *upgrade) checkData(when string) {
	u.t.Helper()
	for _, n := range u.nodes {
		n.eventually("know the overrides "+when, func() bool {
			return n.denies("thief") && u.remaining(n, "reloaded", "partner") == 500
		})
		for _, key := range u.keys {
			if left, want := u.remaining(n, "plan", key), upgradeLimit-u.used; left != want {
				u.t.Errorf("%s, %s says that %s has %d left, want %d", when, n.name, key, left, want)
			}
		}
	}
}

// checkRefused checks that n answers every quota with 503.
func (u *upgrade) checkRefused(n *node) {
	u.t.Helper()
	for _, key := range u.keys {
		if a := u.take(n, "plan", key, 1); a.Status != http.StatusServiceUnavailable {
			u.t.Errorf("%s answers the quota of %s with %d, want 503", n.name, key, a.Status)
		}
	}
}

// checkRestart checks that a crash of the upgraded cluster gives nothing back.
func (u *upgrade) checkRestart() {
	u.t.Helper()
	u.charge(1)
	u.kill()
	u.startTogether(program)
	u.checkData("after a further restart")
}
