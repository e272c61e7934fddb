package faults

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit"
)

const (
	manyQuotasLimit  = 1000
	manyQuotasConfig = "policies: [{name: plan, limits: [{algorithm: quota, rate: 1000/year}]}]\n"
	// The chart gives a node chartMiB of memory and a GOMEMLIMIT of chartGoMiB, which is for
	// chartQuotas in a cluster of three. More quotas get more of both in proportion.
	chartMiB, chartGoMiB, chartQuotas = 256, 230, 300_000
)

// TestManyQuotas is TestLongQuotas at a size that suits a busy machine, without bounds on time.
func TestManyQuotas(t *testing.T) {
	testkit.FullOnly(t)
	c := newQuotaCluster(t, 3, 20_000)
	c.restartInOrder()
	c.killOne()
	c.crashAll()
	c.stopTwo()
}

func TestLongQuotas(t *testing.T) {
	harness.Long(t)
	c := newQuotaCluster(t, 3, given(t, "E2E_COUNTERS"))
	// The steps are subtests so that -run can choose among them.
	t.Run("restart", func(*testing.T) { c.restartInOrder() })
	t.Run("kill_one", func(*testing.T) {
		last := c.killOne()
		c.Require(last <= 2*time.Second, "the last check failed %v after the kill, want at most 2s", last)
	})
	t.Run("kill_all", func(*testing.T) {
		took := c.crashAll()
		most := 10 * time.Second * time.Duration(max(len(c.used)/1e6, 1))
		c.Require(took <= most, "all checks succeed %v after the start, want at most %v", took, most)
	})
	t.Run("stop_two", func(*testing.T) { c.stopTwo() })
}

func TestLongDirectorySize(t *testing.T) {
	harness.Long(t)
	const keys, rounds = 100_000, 100
	c := newQuotaCluster(t, 1, keys)
	size := func() (total int64) {
		files, _ := filepath.Glob(filepath.Join(c.Disk("n1"), "*", "*"))
		for _, file := range files {
			if info, err := os.Stat(file); err == nil { // a compaction may have removed it
				total += info.Size()
			}
		}
		return total
	}
	const fresh = keys * 64 // the bytes of one record for each counter
	var most atomic.Int64
	sampler := harness.Load{Interval: 10 * time.Millisecond, Callers: 1}.Start(t, func(int) { most.Store(max(most.Load(), size())) })
	for range rounds - 1 {
		c.checkAll(0)
	}
	sampler.Stop()
	c.Require(most.Load() <= 3*fresh, "the directory had at most %.2f times the size of its counts, and has %.2f; want at most 3",
		float64(most.Load())/fresh, float64(size())/fresh)
}

// quotaCluster has default settings and many quotas, and knows what each has used.
type quotaCluster struct {
	*trial
	scale int // of the chart's memory
	used  []atomic.Int32
}

func newQuotaCluster(t *testing.T, size, quotas int) *quotaCluster {
	c := &quotaCluster{used: make([]atomic.Int32, quotas)}
	c.scale = max((quotas+chartQuotas-1)/chartQuotas, 1)
	env := []string{fmt.Sprintf("GOMEMLIMIT=%dMiB", c.scale*chartGoMiB)}
	if c.scale > 1 {
		env = append(env, fmt.Sprintf("MURMURATE_NODE_SHUTDOWN_TIMEOUT=%ds", 10*c.scale))
	}
	c.trial = newTrial(t, harness.ClusterOptions{Config: manyQuotasConfig, Env: env, Disks: true, KeepAddresses: true})
	for range size {
		c.Start(c.freshName())
	}
	c.settle()
	began := time.Now()
	c.checkAll(0)
	t.Logf("%d quotas were filled in %v", quotas, time.Since(began).Round(time.Millisecond))
	return c
}

// wait is eventually with time in proportion to the number of quotas.
func (c *quotaCluster) wait(what string, holds func() bool) {
	c.T.Helper()
	for end := time.Now().Add(harness.Patience * time.Duration(c.scale)); !holds(); time.Sleep(50 * time.Millisecond) {
		if time.Now().After(end) {
			c.T.Fatalf("waited too long for %s", what)
		}
	}
}

var pendingPartitions = regexp.MustCompile(`(?m)^murmurate_handoff_pending_partitions\S* [1-9]`)

// settle waits until every partition is where it belongs.
func (c *quotaCluster) settle() {
	c.T.Helper()
	c.wait("the cluster to settle", func() bool {
		return harness.Agreed(c.Nodes) && !slices.ContainsFunc(c.Nodes, func(n *harness.Node) bool {
			return pendingPartitions.Match(n.Get("/metrics"))
		})
	})
	time.Sleep(time.Second)
}

// checkAll charges every quota once, in batches. Each must have had all that was admitted, and
// all together at most inDoubt more.
func (c *quotaCluster) checkAll(inDoubt int) {
	c.T.Helper()
	const perBatch = 500
	var failed, lost, excess atomic.Int64
	batches := (len(c.used) + perBatch - 1) / perBatch
	harness.InParallel(batches, 3, func(batch int) {
		from := batch * perBatch
		checks := make([]string, min(perBatch, len(c.used)-from))
		for i := range checks {
			checks[i] = quotaCheck(from + i)
		}
		var reply struct{ Results []harness.Answer }
		c.Nodes[batch%len(c.Nodes)].PostJSON("/v1/check/batch", `{"checks":[`+strings.Join(checks, ",")+`]}`, &reply)
		for i, a := range reply.Results {
			if !a.Allowed {
				failed.Add(1)
				continue
			}
			has := manyQuotasLimit - a.Remaining
			want := int64(c.used[from+i].Swap(int32(has))) + 1
			lost.Add(max(want-has, 0))
			excess.Add(max(has-want, 0))
		}
	})
	if failed.Load()+lost.Load() > 0 || excess.Load() > int64(inDoubt) {
		c.T.Errorf("NOT MET: %d checks in batches failed; %d counts were lost, and %d are too many (%d in doubt)", failed.Load(), lost.Load(), excess.Load(), inDoubt)
	}
}

func quotaCheck(key int) string { return fmt.Sprintf(`{"policy":"plan","key":"customer-%d"}`, key) }

// quotaTraffic is what the callers of a quotaCluster saw.
type quotaTraffic struct {
	checks, failed int
	slowest        time.Duration
	lastFailure    time.Time // when that check began
}

func (q quotaTraffic) String() string {
	return fmt.Sprintf("%d of %d checks failed, and the slowest took %v", q.failed, q.checks, q.slowest.Round(time.Millisecond))
}

// during checks random quotas through some nodes, 500 a second, while change runs.
func (c *quotaCluster) during(via []*harness.Node, change func()) (q quotaTraffic) {
	const failuresShown = 5
	var mu sync.Mutex
	via = slices.Clone(via)
	load := harness.Load{Interval: harness.PerSecond(500)}.Start(c.T, func(int) {
		key := rand.IntN(len(c.used))
		began := time.Now()
		a, err := harness.Check(via[key%len(via)].HTTP, quotaCheck(key))
		mu.Lock()
		defer mu.Unlock()
		q.checks++
		q.slowest = max(q.slowest, time.Since(began))
		if a.Allowed {
			c.used[key].Add(1)
		} else {
			q.failed++
			if q.failed <= failuresShown {
				c.T.Logf("the check that began at %s failed after %v: %v", began.Format(time.StampMilli), time.Since(began), err)
			}
			if began.After(q.lastFailure) {
				q.lastFailure = began
			}
		}
	})
	defer load.Stop()
	change()
	return q
}

// stop sends SIGTERM to nodes at once, and waits until they have ended.
func (c *quotaCluster) stop(nodes ...*harness.Node) {
	c.T.Helper()
	nodes = slices.Clone(nodes)
	began := time.Now()
	for _, n := range nodes {
		n.Signal(syscall.SIGTERM)
	}
	for _, n := range nodes {
		<-n.Done // bounded by its shutdown timeout
		c.Nodes = harness.Without(c.Nodes, n)
		c.Require(!strings.Contains(n.Output(), "level=ERROR") && n.Wait() == 0, "%s stopped in %v, want without errors", n.Name, time.Since(began).Round(time.Millisecond))
	}
}

func (c *quotaCluster) requireMemory() {
	c.T.Helper()
	for _, n := range c.Nodes {
		status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", n.Cmd.Process.Pid))
		_, peak, _ := strings.Cut(string(status), "VmHWM:")
		var kB int
		_, err := fmt.Sscan(peak, &kB)
		c.Require(err == nil && kB>>10 < c.scale*chartMiB, "%s had at most %d MiB, want under %d", n.Name, kB>>10, c.scale*chartMiB)
	}
}

func (c *quotaCluster) restartInOrder() {
	q := c.during(c.Nodes[:2], func() {
		n := c.Nodes[2]
		c.stop(n)
		began := time.Now()
		c.Launch(n.Name)
		c.settle()
		c.T.Logf("%s was back with its partitions in %v", n.Name, (time.Since(began) - time.Second).Round(time.Millisecond))
	})
	c.Require(q.failed == 0, "in an orderly restart, %v; want no failure", q)
	c.checkAll(q.failed)
	c.requireMemory()
}

// killOne returns how long after the kill the last check that failed began.
func (c *quotaCluster) killOne() (lastFailure time.Duration) {
	var killed time.Time
	q := c.during(c.Nodes[:2], func() {
		n := c.Nodes[2]
		killed = time.Now()
		c.Kill(n)
		time.Sleep(3 * time.Second * time.Duration(c.scale)) // the survivors make new replicas
		c.Launch(n.Name)
		c.settle()
	})
	c.T.Logf("after a kill and a return, %v", q)
	c.checkAll(q.failed)
	c.requireMemory()
	return max(q.lastFailure.Sub(killed), 0).Round(time.Millisecond)
}

// crashAll returns how long after the nodes' start the last check that failed began.
func (c *quotaCluster) crashAll() time.Duration {
	names := c.KillAll()
	began := time.Now()
	for _, n := range c.SpawnAll(names...) {
		n.Await(n.Listening, "listen")
	}
	listening := time.Since(began)
	q := c.during(c.Nodes, c.settle)
	c.T.Logf("after a kill of all, the nodes listened in %v; then %v", listening.Round(time.Millisecond), q)
	c.checkAll(q.failed)
	c.requireMemory()
	return max(q.lastFailure.Sub(began), listening).Round(time.Millisecond)
}

func (c *quotaCluster) stopTwo() {
	q := c.during(c.Nodes[:1], func() {
		c.stop(c.Nodes[1:]...)
		time.Sleep(time.Second)
	})
	c.Require(q.failed == 0, "while two nodes stopped, %v; want no failure", q)
	c.checkAll(q.failed)
	c.requireMemory()
}
