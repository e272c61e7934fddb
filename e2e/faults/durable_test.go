package faults

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit"
)

// planned has one durable quota.
const (
	planned = `policies:
  - name: plan
    limits: [{algorithm: quota, rate: 50000/year}]
`
	plannedLimit = 50_000
)

// spent is what clients know of a quota's use.
type spent struct {
	admitted atomic.Int64 // for sure
	unsure   atomic.Int64 // the answer did not come
}

// spend checks key at the nodes in turn, with some workers at a time, until
// the returned function is called.
func (s *spent) spend(t *testing.T, nodes []*harness.Node, key string) (stop func()) {
	body := fmt.Sprintf(`{"policy":"plan","key":%q}`, key)
	return harness.Load{Callers: 8}.Start(t, func(i int) {
		switch a, err := harness.Check(nodes[i%len(nodes)].HTTP, body); {
		case err != nil:
			s.unsure.Add(1)
		case a.Allowed:
			s.admitted.Add(1)
		}
	}).Stop
}

// used is what the quota has counted for key.
func used(n *harness.Node, key string) int64 {
	n.T.Helper()
	var d struct {
		Remaining int64
		Source    string
	}
	n.Eventually("count "+key, func() bool {
		return json.Unmarshal(n.Get("/v1/keys/plan/"+key), &d) == nil && d.Source == "owner"
	})
	return plannedLimit - d.Remaining
}

// within checks that counted is what was admitted: never less, and more by no
// more than the answers that were lost.
func (s *spent) within(t *testing.T, counted, crashes int64) {
	t.Helper()
	least := s.admitted.Load()
	if most := least + s.unsure.Load(); counted < least || counted > most {
		t.Errorf("after %d crashes %d are counted, want %d to %d", crashes, counted, least, most)
	}
}

// killed is a cluster that is killed at one time, again and again.
func killed(t *testing.T, size, times int) {
	c := startPlanned(t, size)
	keys := []string{"a", "b", "c"}
	uses := make([]spent, len(keys))
	for crash := range times {
		var stops []func()
		for i, key := range keys {
			stops = append(stops, uses[i].spend(t, c.Nodes, key))
		}
		time.Sleep(time.Duration(20+rand.IntN(200)) * time.Millisecond) // the instant is what is random here
		for _, n := range c.Nodes {
			n.Signal(syscall.SIGKILL)
		}
		// The callers stop at once, because each call that fails widens what the test accepts.
		for _, stop := range stops {
			stop()
		}
		var names []string
		for _, n := range c.Nodes {
			n.Wait()
			names = append(names, n.Name)
		}
		c.Nodes = nil
		c.StartAll(names...)
		for i, key := range keys {
			uses[i].within(t, used(c.Nodes[0], key), int64(crash)+1)
		}
	}
	t.Logf("%d crashes; admitted %d, %d, %d; answers lost %d", times,
		uses[0].admitted.Load(), uses[1].admitted.Load(), uses[2].admitted.Load(),
		uses[0].unsure.Load()+uses[1].unsure.Load()+uses[2].unsure.Load())
}

// A quota never starts afresh because a process was killed, at whatever
// moment.
func TestKilledNodeKeepsItsQuotas(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	killed(t, 1, 5)
}

func TestKilledClusterKeepsItsQuotas(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	killed(t, 3, 2)
}

func TestLongKilledNodeKeepsItsQuotas(t *testing.T) {
	harness.Long(t)
	killed(t, 1, 100)
}

func TestLongKilledClusterKeepsItsQuotas(t *testing.T) {
	harness.Long(t)
	killed(t, 3, 20)
}

func TestCopiedDataDirectoryIsReported(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	copied := t.TempDir()
	f := harness.StartCluster(t, harness.ClusterOptions{Size: 1, Disks: true})
	f.Stop(f.Nodes[0])
	if err := os.CopyFS(copied, os.DirFS(f.Disk("n1"))); err != nil {
		t.Fatal(err)
	}
	first := f.Start("n1")
	second := harness.Start(t, harness.Setup{Name: "n2", Args: []string{"--data-dir", copied, "--join", first.Gossip}})
	for _, n := range []*harness.Node{first, second} {
		n.AwaitLog("another node runs on a copy of this node's data directory")
	}
}

// Nodes that start together hear of each other before they are members. That is no failure.
func TestFirstStartReportsNoLoss(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	c := harness.StartCluster(t, harness.ClusterOptions{Disks: true, KeepAddresses: true})
	c.StartAll("n1", "n2", "n3")
	for _, n := range c.Nodes {
		if strings.Contains(n.Output(), "member evicted") || strings.Contains(n.Output(), "member returned without") {
			t.Errorf("%s reports an eviction", n.Name)
		}
	}
}
