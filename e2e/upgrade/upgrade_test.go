package upgrade

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit"
)

// oldDeadline is for the nodes of releases 0.1 and 0.2. They give up on a slow peer or disk
// after 50 ms and never correct that call, so on a busy machine they miscount by themselves.
const oldDeadline = "MURMURATE_CLUSTER_DEADLINE=1s"

// TestUpgrade checks what docs/upgrading-older.md says, with the real binaries of those releases.
// It starts many nodes, so it does not run in parallel with other tests.
func TestUpgrade(t *testing.T) {
	testkit.FullOnly(t)
	first := harness.BuildCommit(t, harness.FirstRelease)
	second := harness.BuildCommit(t, harness.SecondRelease)
	third := harness.BuildCommit(t, harness.ThirdRelease)
	fifth := harness.BuildCommit(t, harness.FifthRelease)
	last := harness.BuildCommit(t, harness.LastRelease)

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
	killAll := func(u *upgrade) { u.KillAll() }
	fullStop := func(stop func(*upgrade), start func(*upgrade, string)) func(*upgrade) {
		return func(u *upgrade) {
			stop(u)
			start(u, harness.Program(t))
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
	run("0.5_refused", fifth, true, testNewNodeRefusesOldCluster)
	run("0.5_joins", fifth, true, func(u *upgrade) { leaveOldNodeBehind(u) })
	run("0.5_rolling", fifth, true, testRollingByMistake)
	run("0.5_one_node_too_far", fifth, true, func(u *upgrade) { testOneNodeTooFar(u, last) })
	all := os.Getenv("E2E_LONG") != "" // see the job upgrade in e2e/long/jobs
	releases := map[string]string{"0.1": first, "0.2": second, "0.3": third, "0.5": fifth}
	if all {
		fourth := harness.BuildCommit(t, harness.FourthRelease)
		releases["0.4"] = fourth
		run("0.4_refused", fourth, true, testNewNodeRefusesOldCluster)
		run("0.4_joins", fourth, true, testOldNodeIsToldHowToUpgrade)
		run("0.4_rolling", fourth, true, testRollingByMistake)
		run("0.4_one_node_too_far", fourth, true, func(u *upgrade) { testOneNodeTooFar(u, fifth) })
	}
	for release, old := range releases {
		run(release+"_stop_together_start_together", old, true, fullStop((*upgrade).stopTogether, (*upgrade).startTogether))
		if all || old == first {
			run(release+"_stop_in_turn_start_in_turn", old, true, fullStop((*upgrade).stopInTurn, (*upgrade).startInTurn))
			run(release+"_kill_start_in_turn", old, true, fullStop(killAll, (*upgrade).startInTurn))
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
	n := harness.Spawn(u.T, harness.Setup{Name: "new", Args: []string{"--join", u.Node("n1").Gossip}})
	n.Await(n.Listening, "listen")
	n.AwaitLog(newRefusesOld)
	awaitReadiness(n, newRefusesOld)
	u.charge(1)
	u.checkData("beside the refused node")
}

// An operator replaces the nodes one at a time, although they refuse each other. No quota is lost.
func testRollingByMistake(u *upgrade) {
	for _, name := range []string{"n3", "n2"} {
		u.stop(name)
		u.start(harness.Program(u.T), name)
		u.Node(name).AwaitLog(newRefusesOld)
		u.charge(1)
	}
	u.stop("n1")
	u.start(harness.Program(u.T), "n1")
	u.settle()
	u.checkData("after the rolling upgrade")
}

// leaveOldNodeBehind has an old node join the upgraded cluster, which names it and goes on counting exactly.
func leaveOldNodeBehind(u *upgrade) (old *harness.Node) {
	u.stopTogether()
	u.startTogether(harness.Program(u.T))
	n1 := u.Node("n1")
	old = harness.Spawn(u.T, harness.Setup{Name: "old", Program: u.old, Args: []string{"--join", n1.Gossip}})
	awaitReadiness(n1, newRefusesOld)
	u.charge(1)
	u.checkData("beside the refused node")
	return old
}

// The handshake refuses a node of 0.4, so its own log says how to upgrade too.
func testOldNodeIsToldHowToUpgrade(u *upgrade) {
	old := leaveOldNodeBehind(u)
	old.AwaitLog(handshakeRefusesOld)
	u.Node("n1").AwaitLog(handshakeRefusesOld)
}

// An operator replaces one old node, reads the refusal, and starts the next release on its directory.
func testOneNodeTooFar(u *upgrade, next string) {
	u.stop("n3")
	u.start(harness.Program(u.T), "n3")
	awaitReadiness(u.Node("n3"), newRefusesOld)
	u.charge(1)
	u.stop("n3")
	u.start(next, "n3")
	u.settle()
	u.checkData("with one node of the next release")
}

// The old release stored no member IDs, so the cluster waits for the old names.
func testNewNames(u *upgrade) {
	u.KillAll()
	for _, name := range upgradeNames {
		u.Rename(name, "new-"+name)
	}
	u.start(harness.Program(u.T), "new-n1", "new-n2", "new-n3")
	n := u.Node("new-n1")
	for _, other := range u.Nodes {
		other.AwaitLog("members that may have counts on their disks") // which keep it unready
		other.Eventually("reach the others", func() bool { return other.Active() == len(u.Nodes) })
	}
	u.checkRefused(n)
	for _, name := range upgradeNames {
		n.Eventually("evict "+name, func() bool {
			return exec.Command(harness.Program(u.T), "members", "evict", name, "--server", "http://"+n.HTTP).Run() == nil
		})
	}
	u.checkData("after the evictions")
}

// Quotas on a directory that stays away for cluster.evict_after start from zero. When it
// returns, the higher count wins.
func testLateDirectory(u *upgrade) {
	u.stopInTurn() // which leaves all quotas on n3
	u.env = []string{"MURMURATE_CLUSTER_EVICT_AFTER=2s"}
	u.unprobed = true
	u.start(harness.Program(u.T), "n1", "n2")
	n := u.Node("n1")
	key := u.keys[0]
	if left := u.remaining(n, "plan", key); left != upgradeLimit {
		u.T.Errorf("after the eviction, %s has %d left, want %d", key, left, upgradeLimit)
	}
	n.Eventually("admit a call", func() bool { return u.take(n, "plan", key, 1).Allowed })
	u.start(harness.Program(u.T), "n3")
	u.settle()
	for _, key := range u.keys {
		n.Eventually("merge "+key, func() bool { return u.remaining(n, "plan", key) == upgradeLimit-u.used })
	}
}

// The old nodes keep all quotas, and the new nodes refuse them until the last old node
// has been replaced.
func testRolling(u *upgrade) {
	for _, name := range []string{"n3", "n2"} { // in the order of a StatefulSet
		u.stop(name)
		u.start(harness.Program(u.T), name)
		n := u.Node(name)
		n.AwaitLog("members that may have counts on their disks") // which keep it unready
		n.AwaitLog(newRefusesOld)
		awaitReadiness(n, newRefusesOld)
		u.checkRefused(n)
		u.charge(1)
	}
	u.Node("n1").AwaitLog(oldRefusesNew)
	u.stop("n1")
	u.start(harness.Program(u.T), "n1")
	u.settle()
	u.checkData("after the rolling upgrade")
	u.checkRestart()
}

// A new node with an empty directory knows nothing of the old cluster's quotas.
func testRollingOntoEmptyDirectory(u *upgrade) {
	u.stop("n3")
	u.LoseDisk("n3")
	u.unprobed = true
	u.start(harness.Program(u.T), "n3")
	if u.Node("n3").Denies("reloaded", "thief") {
		u.T.Error("the new node knows an override of the old cluster")
	}
	if left := u.remaining(u.Node("n3"), "plan", u.keys[0]); left != upgradeLimit {
		u.T.Errorf("the new node has %d left, want %d", left, upgradeLimit)
	}
}

// Old and new nodes are two clusters that each admit the whole limit, and both say why.
func testRollingWithoutDirectories(u *upgrade) {
	u.stop("n3")
	u.start(harness.Program(u.T), "n3")
	u.stop("n2")
	old := u.Node("n1")
	fresh := u.Node("n3")
	old.AwaitLog(oldRefusesNew)
	awaitReadiness(old, "runs a version too far from this node's")
	fresh.AwaitLog(newRefusesOld)
	awaitReadiness(fresh, newRefusesOld)
	for _, n := range []*harness.Node{old, fresh} {
		n.AwaitReady()
		n.Eventually("admit the whole limit", func() bool { return u.take(n, "reloaded", "both", upgradeLimit).Allowed })
	}
	u.stop("n1")
	u.start(harness.Program(u.T), "n1", "n2")
	u.settle()
	if u.Node("n1").Denies("reloaded", "thief") {
		u.T.Error("an override outlived the old nodes without a data directory")
	}
}

// The old release refuses the directories that the new one has migrated, and leaves them intact.
func testDowngrade(u *upgrade) {
	u.KillAll()
	u.startTogether(harness.Program(u.T))
	u.checkData("after the upgrade")
	u.charge(1)
	u.KillAll()
	for _, name := range upgradeNames {
		s := u.SetupOf(name)
		s.Program = u.old
		requireRefusedDirectory(u.T, s)
	}
	u.startTogether(harness.Program(u.T))
	u.checkData("after the refused downgrade")
}

// requireRefusedDirectory starts an earlier release on a migrated directory.
func requireRefusedDirectory(t *testing.T, s harness.Setup) {
	t.Helper()
	n := harness.Spawn(t, s)
	select {
	case <-n.Done:
	case <-n.Listening:
		t.Fatalf("an earlier release has started on a migrated directory: %s", n.Output())
	}
	status := n.Wait()
	// Releases 0.1 and 0.2 fail inside bbolt, which does not name the file.
	atGuard := strings.Contains(n.Output(), "murmurate.db") || strings.Contains(n.Output(), "loadFreelist")
	if status == 0 || !atGuard {
		t.Errorf("an earlier release must fail at murmurate.db, but said: %s", n.Output())
	}
}

// What each side logs about the other.
const (
	newRefusesOld = "stop all old nodes before you start new ones; do not evict them (see docs/upgrading-older.md)"
	oldRefusesNew = "the versions are too far apart"

	handshakeRefusesOld = "upgrade all older nodes through the releases up to 0.6 first"
)

func awaitReadiness(n *harness.Node, text string) {
	n.T.Helper()
	n.Eventually("report "+text, func() bool { return strings.Contains(string(n.Get("/readyz?verbose")), text) })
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
	*harness.Cluster
	old    string   // the binary of the earlier release
	binary string   // of the nodes that start from now on
	env    []string // of the nodes that start from now on
	keys   []string // that have used their quota
	used   int      // by each of keys
	// unprobed turns off the probe of the nodes that start from now on.
	unprobed bool
}

// newUpgrade starts a cluster of the old release that has overrides and, with disks, used quotas.
func newUpgrade(t *testing.T, old string, disks bool) *upgrade {
	u := &upgrade{old: old}
	policies := upgradePolicies
	if disks {
		policies += upgradeQuota
	}
	u.Cluster = harness.StartCluster(t, harness.ClusterOptions{Config: policies, Disks: disks, KeepAddresses: true, Each: func(s *harness.Setup) {
		s.Program = u.binary
		s.Env = append(s.Env, u.env...)
		if u.binary == old {
			s.Env = append(s.Env, oldDeadline)
		}
	}})
	u.startTogether(old)
	u.Node("n1").SetOverride("reloaded", "partner", `{"limits":[{"algorithm":"fixed_window","rate":"500/24h"}],"expires_in":"24h"}`)
	u.Node("n1").SetOverride("reloaded", "thief", `{"blocked":true}`)
	u.checkData("before the upgrade")
	if disks {
		u.keys = harness.NumberedKeys(30)
		u.charge(60)
	}
	return u
}

// take makes one check. Its answer has no status if the node cannot be reached.
func (u *upgrade) take(n *harness.Node, policy, key string, cost int) harness.Answer {
	a, _ := harness.Check(n.HTTP, fmt.Sprintf(`{"policy":%q,"key":%q,"cost":%d}`, policy, key, cost))
	return a
}

// remaining waits until the key's owner answers n, and returns what the key has left.
func (u *upgrade) remaining(n *harness.Node, policy, key string) int {
	u.T.Helper()
	var a harness.Answer
	n.Eventually("reach the owner of "+key, func() bool {
		a = harness.Answer{}
		return json.Unmarshal(n.Get("/v1/keys/"+policy+"/"+key), &a) == nil && a.Source == "owner"
	})
	return int(a.Remaining)
}

// charge uses cost units of each quota, through n1.
func (u *upgrade) charge(cost int) {
	u.T.Helper()
	n := u.Node("n1")
	for _, key := range u.keys {
		// A call that missed its deadline may have been charged, so look before repeating it.
		n.Eventually("charge "+key, func() bool {
			return u.remaining(n, "plan", key) == upgradeLimit-u.used-cost || u.take(n, "plan", key, cost).Allowed
		})
	}
	u.used += cost
}

// start starts nodes at the same time, and probes each from the moment that it listens.
func (u *upgrade) start(binary string, names ...string) {
	u.T.Helper()
	u.binary = binary
	nodes := u.SpawnAll(names...)
	if u.used > 0 && !u.unprobed {
		for _, n := range nodes {
			u.probe(n, upgradeLimit-u.used+1)
		}
	}
	for _, n := range nodes {
		n.Await(n.Listening, "listen")
	}
}

// probe keeps asking n for more than the quotas have left, until n or the test ends.
func (u *upgrade) probe(n *harness.Node, cost int) {
	harness.Load{Interval: 25 * time.Millisecond, Callers: 1}.Start(u.T, func(i int) {
		select {
		case <-n.Listening:
		case <-u.T.Context().Done():
			return
		}
		key := u.keys[i%len(u.keys)]
		if !harness.IsClosed(n.Done) && u.take(n, "plan", key, cost).Allowed {
			u.T.Errorf("%s admitted %s beyond its quota", n.Name, key)
		}
	})
}

func (u *upgrade) startTogether(binary string) {
	u.T.Helper()
	u.start(binary, upgradeNames...)
	u.settle()
}

// startInTurn starts each node once the one before answers checks, although its readiness may
// still wait for the later ones. After stopInTurn, only the last one has the quotas.
func (u *upgrade) startInTurn(binary string) {
	u.T.Helper()
	for _, name := range upgradeNames {
		u.start(binary, name)
		n := u.Node(name)
		n.AwaitLog("murmurate started")
		for _, key := range u.keys {
			if u.take(n, "plan", key, upgradeLimit-u.used+1).Allowed {
				u.T.Errorf("%s admitted %s beyond its quota", name, key)
			}
		}
	}
	u.settle()
}

// settle waits until all nodes are ready, and agree.
func (u *upgrade) settle() {
	u.T.Helper()
	for _, n := range u.Nodes {
		n.AwaitReady()
	}
	u.Agree()
}

func (u *upgrade) stop(name string) { u.Stop(u.Node(name)) }
func (u *upgrade) stopTogether()    { u.Stop(u.Nodes...) }

func (u *upgrade) stopInTurn() {
	for _, name := range upgradeNames {
		u.stop(name)
	}
}

// checkData checks that every node finds the overrides and the exact count of each quota.
func (u *upgrade) checkData(when string) {
	u.T.Helper()
	for _, n := range u.Nodes {
		n.Eventually("know the overrides "+when, func() bool {
			return n.Denies("reloaded", "thief") && u.remaining(n, "reloaded", "partner") == 500
		})
		for _, key := range u.keys {
			if left, want := u.remaining(n, "plan", key), upgradeLimit-u.used; left != want {
				u.T.Errorf("%s, %s says that %s has %d left, want %d", when, n.Name, key, left, want)
			}
		}
	}
}

// checkRefused checks that n answers every quota with 503.
func (u *upgrade) checkRefused(n *harness.Node) {
	u.T.Helper()
	for _, key := range u.keys {
		if a := u.take(n, "plan", key, 1); a.Status != http.StatusServiceUnavailable {
			u.T.Errorf("%s answers the quota of %s with %d, want 503", n.Name, key, a.Status)
		}
	}
}

// checkRestart checks that a crash of the upgraded cluster gives nothing back.
func (u *upgrade) checkRestart() {
	u.T.Helper()
	u.charge(1)
	u.KillAll()
	u.startTogether(harness.Program(u.T))
	u.checkData("after a further restart")
}
