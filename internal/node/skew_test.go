package node_test

import (
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/node"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

const (
	night = 8 * time.Hour
	year  = 365 * 24 * time.Hour
)

var (
	short = policy.Policy{Name: "short", Limits: []limiter.Limit{{Algorithm: limiter.FixedWindow, Count: 5, Period: 10 * time.Second}}}
	daily = policy.Policy{Name: "daily", Limits: []limiter.Limit{{Algorithm: limiter.Quota, Count: 100, Period: 24 * time.Hour, Durable: true}}}
)

func inner(n *testcluster.Node) *node.Node { return (*node.Node)(n.Node) }

func requireTrueTime(t *testing.T, when string, nodes ...*testcluster.Node) {
	t.Helper()
	for _, n := range nodes {
		if off := inner(n).WindowError(); off.Abs() > 100*time.Millisecond {
			t.Fatalf("%s, the time of %s is off by %v", when, n.Name(), off)
		}
	}
}

// watch lets d pass, and requires that nodes have the true time throughout.
func watch(t *testing.T, d time.Duration, when string, nodes ...*testcluster.Node) {
	t.Helper()
	const interval = 20 * time.Millisecond
	for range d / interval {
		time.Sleep(interval)
		requireTrueTime(t, when, nodes...)
	}
}

// requireLeft charges one unit to each of 20 keys, and requires what is left then.
func requireLeft(t *testing.T, n *testcluster.Node, p policy.Policy, want int64) {
	t.Helper()
	for key := range 20 {
		d, err := n.Allow(t.Context(), p.Name, fmt.Sprint(key))
		if d.ResetAfter > p.Limits[0].Period {
			t.Fatalf("key %d of %s is in a period that ends in %v", key, p.Name, d.ResetAfter)
		}
		if err != nil || d.Remaining != want {
			t.Fatalf("key %d of %s has %d left, want %d (error: %v)", key, p.Name, d.Remaining, want, err)
		}
	}
}

func TestSuspendedNodesTakeTheClustersTime(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		owners    int
		suspended []string
	}{
		"the first of two":  {2, []string{"n1"}},
		"the second of two": {2, []string{"n2"}},
		"two of three":      {3, []string{"n1", "n2"}},
		"two of four":       {4, []string{"n1", "n3"}},
		"three of four":     {4, []string{"n1", "n2", "n3"}},
		"a client":          {2, []string{"client"}},
		"all but a client":  {2, []string{"n1", "n2"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var log testkit.Log
			o := testcluster.Options{Policies: []policy.Policy{short}, Logger: slog.New(slog.NewTextHandler(&log, nil))}
			testcluster.RunWith(t, test.owners, o, func(t *testing.T, c *testcluster.Cluster) {
				c.Start("client", testcluster.NodeOptions{Role: cluster.RoleClient})
				time.Sleep(6 * time.Second)
				requireLeft(t, c.Node("n1"), short, 4)
				running := slices.DeleteFunc(c.Nodes(), func(n *testcluster.Node) bool { return slices.Contains(test.suspended, n.Name()) })

				// The pause is long enough for the others to go on without these nodes.
				for _, name := range test.suspended {
					c.Pause(name)
				}
				time.Sleep(15 * time.Second)
				for _, name := range test.suspended {
					inner(c.Node(name)).LoseTime(night)
					c.StepClock(name, -night)
					c.Resume(name)
				}
				watch(t, 15*time.Second, "after the others resumed", running...)
				requireTrueTime(t, "before the clocks are corrected", c.Nodes()...)

				for _, name := range test.suspended {
					c.StepClock(name, night)
				}
				watch(t, 10*time.Second, "after the clocks were corrected", c.Nodes()...)
				requireLeft(t, c.Node("n1"), short, 4)
				for _, n := range c.Nodes() {
					if detail := clockCondition(n.Node); detail != "" {
						t.Errorf("%s still reports: %s", n.Name(), detail)
					}
				}
				for _, n := range running {
					if log.Contains("the clock of " + n.Name() + " is") {
						t.Errorf("the log blames the right clock of %s:\n%s", n.Name(), log.String())
					}
				}
			})
		})
	}
}

func TestPlausibleTimeWins(t *testing.T) {
	t.Parallel()
	const to1970 = -30 * year // virtual time begins in 2000
	for name, test := range map[string]struct {
		healthy, strangers int
		offset             time.Duration
	}{
		"two in 1970 meet three":         {3, 2, to1970},
		"one in 1970 meets one":          {1, 1, to1970},
		"three in 1970 meet one":         {1, 3, to1970},
		"two a year behind meet three":   {3, 2, -year},
		"two ten years ahead meet three": {3, 2, 10 * year},
		"one ten years ahead meets one":  {1, 1, 10 * year},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			o := testcluster.Options{Policies: []policy.Policy{daily}, Disks: true}
			testcluster.RunWith(t, test.healthy, o, func(t *testing.T, c *testcluster.Cluster) {
				healthy := c.Nodes()
				requireLeft(t, healthy[0], daily, 99)
				strangers := startApart(t, c, test.strangers, test.offset)
				requireLeft(t, strangers[0], daily, 99)
				if off := inner(strangers[0]).WindowError(); (off - test.offset).Abs() > time.Second {
					t.Fatalf("the strangers are off by %v, want %v", off, test.offset)
				}

				c.Heal()
				c.Await(time.Minute, "the nodes to meet", func() bool {
					requireTrueTime(t, "while the nodes meet", healthy...)
					return c.Agree() && c.Connected()
				})
				watch(t, 10*time.Second, "after the nodes met", c.Nodes()...)

				// The strangers' usage is added to today's, unless its period has ended.
				left := int64(99)
				if test.offset > 0 {
					left--
				}
				requireLeft(t, healthy[0], daily, left-1)
				requireLeft(t, strangers[0], daily, left-2)
			})
		})
	}
}

// startApart starts a cluster whose clocks are off, and that cannot reach the running nodes until Heal.
func startApart(t *testing.T, c *testcluster.Cluster, size int, offset time.Duration) (started []*testcluster.Node) {
	var running, names []string
	for _, n := range c.Nodes() {
		running = append(running, n.Name())
	}
	dirs := make(map[string]string)
	for i := range size {
		name := fmt.Sprint("stranger", i+1)
		names = append(names, name)
		// A first run without seeds gives it an address to cut, and a directory that serves quotas alone.
		dirs[name] = t.TempDir()
		c.Start(name, testcluster.NodeOptions{Join: []string{}, DataDir: dirs[name], ClockOffset: offset})
		c.Stop(name)
	}
	c.Cut(names, running)
	for _, name := range names {
		started = append(started, c.Start(name, testcluster.NodeOptions{DataDir: dirs[name], ClockOffset: offset}))
	}
	time.Sleep(10 * time.Second)
	return started
}

func clockCondition(n *murmurate.Node) string {
	for _, c := range n.Readiness().Conditions {
		if c.Name == "clock" && !c.OK {
			return c.Detail
		}
	}
	return ""
}

func TestLoneNodeReportsALastingDifference(t *testing.T) {
	t.Parallel()
	check := func(t *testing.T, n *murmurate.Node, log *testkit.Log) {
		t.Helper()
		time.Sleep(70 * time.Second)
		if detail := clockCondition(n); detail != "" || log.Contains("clock skew") {
			t.Fatalf("a node with the right time reports a skew: %q", detail)
		}
		(*node.Node)(n).LoseTime(night)
		time.Sleep(70 * time.Second)

		const want = "the time for windows is 8h0m0s behind"
		if detail := clockCondition(n); !strings.Contains(detail, want) || !strings.Contains(detail, "restart the node") {
			t.Errorf("the clock condition is %q", detail)
		}
		if !log.Contains(want) {
			t.Error("the log has no warning")
		}
		if report := fmt.Sprint(n.Doctor(t.Context())); !strings.Contains(report, want) {
			t.Errorf("the doctor reports %s", report)
		}
		if s := n.Status(); !s.Ready || s.ClockSkew.Round(time.Minute) != night {
			t.Errorf("the node is ready: %t, with a skew of %v", s.Ready, s.ClockSkew)
		}
	}

	t.Run("in a cluster of one", func(t *testing.T) {
		var log testkit.Log
		o := testcluster.Options{Logger: slog.New(slog.NewTextHandler(&log, nil))}
		testcluster.RunWith(t, 1, o, func(t *testing.T, c *testcluster.Cluster) { check(t, c.Node("n1").Node, &log) })
	})
	t.Run("without listeners", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			var log testkit.Log
			n, err := murmurate.Start(t.Context(), murmurate.Options{Alone: true, Logger: slog.New(slog.NewTextHandler(&log, nil))})
			testkit.Must(t, err)
			defer func() { testkit.Must(t, n.Close(t.Context())) }()
			check(t, n, &log)
		})
	})
}
