package upgrade

import (
	"encoding/json"
	"fmt"
	"testing"
	"time"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit"
)

// TestUpgradeWithAFullStop stops all nodes of the last release, and starts this version on their directories.
// It then rolls back in the same way. No override may be lost, and every quota must keep its exact count.
func TestUpgradeWithAFullStop(t *testing.T) {
	testkit.FullOnly(t)
	old := harness.BuildCommit(t, harness.LastRelease)
	current := harness.Program(t)
	cases := []struct {
		name  string
		stop  func(*upgrade)
		start func(u *upgrade, binary string)
	}{
		{"stop_together_start_together", (*upgrade).stopTogether, (*upgrade).startTogether},
		{"stop_in_turn_start_together", (*upgrade).stopInTurn, (*upgrade).startTogether},
		{"stop_in_turn_start_in_turn", (*upgrade).stopInTurn, (*upgrade).startInTurn},
		{"kill_start_in_turn", (*upgrade).kill, (*upgrade).startInTurn},
	}
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			u := newUpgrade(t, old)
			c.stop(u)
			c.start(u, current)
			u.checkData("after the upgrade")

			u.charge(1)
			u.kill()
			u.startTogether(current)
			u.checkData("after a crash of the upgraded cluster")

			u.charge(1)
			c.stop(u)
			c.start(u, old)
			u.checkData("after the rollback")
		})
	}
}

const (
	upgradePolicies = `policies:
  - {name: reloaded, limits: [{algorithm: fixed_window, rate: 100/24h, align: first}]}
  - {name: plan, limits: [{algorithm: quota, rate: 100/year}]}
`
	upgradeLimit = 100
)

var upgradeNames = []string{"n1", "n2", "n3"}

// upgrade is a cluster whose nodes keep their gossip addresses and data directories while
// their binary changes.
type upgrade struct {
	*harness.Cluster
	binary string   // of the nodes that start from now on
	keys   []string // that have used their quota
	used   int      // by each of keys
	// unprobed turns off the probe of the nodes that start from now on.
	unprobed bool
}

// newUpgrade starts a cluster of the old binary that has overrides and used quotas.
func newUpgrade(t *testing.T, old string) *upgrade {
	u := new(upgrade)
	u.Cluster = harness.StartCluster(t, harness.ClusterOptions{
		Config: upgradePolicies, Disks: true, KeepAddresses: true,
		Each: func(s *harness.Setup) { s.Program = u.binary },
	})
	u.startTogether(old)
	u.Node("n1").SetOverride("reloaded", "partner", `{"limits":[{"algorithm":"fixed_window","rate":"500/24h"}],"expires_in":"24h"}`)
	u.Node("n1").SetOverride("reloaded", "thief", `{"blocked":true}`)
	u.checkData("before the upgrade")
	u.keys = harness.NumberedKeys(30)
	u.charge(60)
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
func (u *upgrade) kill()            { u.KillAll() }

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
