package testcluster_test

import (
	"slices"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

// reaches reports whether n has a connection to the named node.
func reaches(n *testcluster.Node, name string) bool {
	for _, m := range n.Members() {
		if m.ID == name {
			return m.Reachable
		}
	}
	return false
}

func TestStallAndThrottleDelayAnswers(t *testing.T) {
	running(t, 2, func(t *testing.T, c *testcluster.Cluster) {
		key := keyOf(t, c.Node("n1"), "n2")
		takes := func(want time.Duration) {
			t.Helper()
			start := time.Now()
			if d := ask(t, c.Node("n1"), key); !d.Allowed || time.Since(start) != want {
				t.Errorf("allowed %t after %v, want true after %v", d.Allowed, time.Since(start), want)
			}
		}
		c.Stall("n2", 30*time.Millisecond)
		takes(30 * time.Millisecond)
		takes(0)
		c.Throttle("n2", 20*time.Millisecond, 100*time.Millisecond)
		takes(20 * time.Millisecond)
		time.Sleep(85 * time.Millisecond)
		takes(15 * time.Millisecond)
		c.Throttle("n2", 0, 0)
		takes(0)
	}, limited(10))
}

func TestSilentAndRefusedConnections(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	heal := (*testcluster.Cluster).Heal
	restart := func(c *testcluster.Cluster) { c.Restart("n3") }
	for name, tc := range map[string]struct {
		fault, repair func(*testcluster.Cluster)
		noticed       bool // at once
	}{
		"Kill":     {func(c *testcluster.Cluster) { c.Kill("n3") }, restart, true},
		"PowerOff": {func(c *testcluster.Cluster) { c.PowerOff("n3") }, restart, false},
		"Reject":   {func(c *testcluster.Cluster) { c.Reject([]string{"n1", "n2"}, []string{"n3"}) }, heal, true},
		"Cut":      {func(c *testcluster.Cluster) { c.Cut([]string{"n1", "n2"}, []string{"n3"}) }, heal, false},
	} {
		t.Run(name, func(t *testing.T) {
			running(t, 3, func(t *testing.T, c *testcluster.Cluster) {
				tc.fault(c)
				time.Sleep(10 * time.Millisecond)
				if noticed := !reaches(c.Node("n1"), "n3"); noticed != tc.noticed {
					t.Errorf("noticed after 10 ms: %t, want %t", noticed, tc.noticed)
				}
				time.Sleep(3 * time.Second)
				if reaches(c.Node("n1"), "n3") {
					t.Error("n3 is still reachable after 3 s")
				}
				tc.repair(c)
				c.Await(10*time.Second, "the nodes to reconnect", c.Connected)
			})
		})
	}
}

func TestCutZoneAppliesToLaterNodes(t *testing.T) {
	testkit.FullOnly(t)
	inBubble(t, testcluster.Options{}, func(t *testing.T, c *testcluster.Cluster) {
		a1 := c.Start("a1", testcluster.NodeOptions{Zone: "a"})
		b1 := c.Start("b1", testcluster.NodeOptions{Zone: "b"})
		c.Await(10*time.Second, "the nodes to connect", c.Connected)
		c.CutZone("b")
		c.Start("a2", testcluster.NodeOptions{Zone: "a"})
		c.Start("b2", testcluster.NodeOptions{Zone: "b"})
		time.Sleep(15 * time.Second)
		if got := c.Zone("b"); !slices.Equal(got, []string{"b1", "b2"}) {
			t.Errorf("zone b has %v", got)
		}
		if !reaches(a1, "a2") || !reaches(b1, "b2") || reaches(a1, "b1") || reaches(a1, "b2") || reaches(b1, "a2") {
			t.Errorf("a1 sees %+v\nb1 sees %+v", a1.Members(), b1.Members())
		}
		c.Heal()
		c.Await(30*time.Second, "the zones to reconnect", c.Connected)
	})
}

// A node's windows follow its wall clock, if need be by a thousandth of the
// time that passes.
func TestClockOffsetMovesWindows(t *testing.T) {
	day := policy.Policy{Name: "api", Limits: []limiter.Limit{{Algorithm: limiter.FixedWindow, Count: 1, Period: 24 * time.Hour}}}
	inBubble(t, testcluster.Options{Policies: []policy.Policy{day}}, func(t *testing.T, c *testcluster.Cluster) {
		const offset = 50 * time.Millisecond
		midnight := time.Now().Add(24 * time.Hour)
		n := c.Start("n1", testcluster.NodeOptions{ClockOffset: offset})
		for range 2 {
			time.Sleep(time.Minute)
			ask(t, n, "warm")
		}
		if early := time.Until(midnight) - ask(t, n, "k").ResetAfter; early != offset {
			t.Errorf("the day ends %v early, want %v", early, offset)
		}
	})
}

func TestMessagesSentCountsForwardedChecks(t *testing.T) {
	running(t, 2, func(t *testing.T, c *testcluster.Cluster) {
		n := c.Node("n1")
		key := keyOf(t, n, "n2")
		before := n.MessagesSent()
		for range 100 {
			ask(t, n, key)
		}
		if sent := n.MessagesSent() - before; sent < 100 || sent > 120 {
			t.Errorf("100 forwarded checks took %d messages", sent)
		}
	}, limited(1000))
}
