package integration

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/integration/internal/recovery"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/internal/timing/tick"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/observe"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/ring"
	"github.com/murmurate/murmurate/testcluster"
)

func apiOf(count int64) policy.Policy {
	return policy.Policy{Name: "api", Limits: []limiter.Limit{{Algorithm: limiter.SlidingLog, Count: count, Period: time.Hour}}}
}

func TestMetricsOfALostMember(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	for name, lose := range map[string]func(*testcluster.Cluster, string){
		"killed": (*testcluster.Cluster).Kill, "powered off": (*testcluster.Cluster).PowerOff,
	} {
		t.Run(name, func(t *testing.T) {
			// A killed node without a disk would be evicted at once.
			o := testcluster.Options{EvictAfter: 20 * time.Second, Disks: name == "killed"}
			runMonitored(t, 3, o, func(t *testing.T, c *monitored) {
				c.Start("client", testcluster.NodeOptions{Role: cluster.RoleClient})
				time.Sleep(3 * time.Second)
				everywhere := func(want samples) {
					t.Helper()
					for _, name := range []string{"n1", "n2", "client"} {
						c.scrape(name).want(t, want)
					}
				}
				everywhere(healthy)
				everywhere(samples{"cluster_members_lost_total": 0})

				lose(c.Cluster, "n3")
				time.Sleep(5 * time.Second)
				everywhere(samples{"cluster_unreachable_members": 1, "cluster_members_lost_total": 1, "cluster_majority": 1})
				time.Sleep(13 * time.Second)
				everywhere(samples{"cluster_unreachable_members": 1, "cluster_members_lost_total": 1})
				time.Sleep(15 * time.Second) // it is evicted
				everywhere(healthy)
				everywhere(samples{"cluster_members_lost_total": 1})
			})
		})
	}
}

func TestMetricsOfRestarts(t *testing.T) {
	testkit.FullOnly(t)
	runMonitored(t, 3, testcluster.Options{}, func(t *testing.T, c *monitored) {
		for lost, down := range []time.Duration{0, 5 * time.Second} {
			c.Kill("n3")
			time.Sleep(down)
			c.Restart("n3")
			time.Sleep(8 * time.Second)
			c.scrape("n1").want(t, healthy)
			c.scrape("n1").want(t, samples{"cluster_members_lost_total": float64(lost + 1)})
			c.scrape("n3").want(t, samples{"cluster_members_lost_total": 0})
		}
	})
}

func TestMetricsOfOrderlyChanges(t *testing.T) {
	testkit.FullOnly(t)
	runMonitored(t, 2, testcluster.Options{}, func(t *testing.T, c *monitored) {
		c.Delay(2*time.Millisecond, 0)
		stays := c.Node("n1")
		done := make(chan struct{})
		worst := make(chan murmurate.Status)
		go func() {
			var w murmurate.Status
			for {
				select {
				case <-done:
					worst <- w
					return
				case <-time.After(20 * time.Millisecond):
					s := stays.Status()
					w.UnreachableMembers = max(w.UnreachableMembers, s.UnreachableMembers)
					w.OnShare = w.OnShare || s.OnShare || !s.Majority
					w.PendingIn = max(w.PendingIn, s.PendingIn)
					w.PendingOut = max(w.PendingOut, s.PendingOut)
					w.UnsyncedPartitions = max(w.UnsyncedPartitions, s.UnsyncedPartitions)
				}
			}
		}()
		const in, out = `handoffs_total{direction="in"}`, `handoffs_total{direction="out"}`
		sent := func() float64 { return c.scrape("n1")[out] + c.scrape("n2")[out] }
		before := sent()
		c.Start("n3", testcluster.NodeOptions{})
		time.Sleep(4 * time.Second)
		if got := c.scrape("n3")[in]; got != sent()-before || got < ring.Partitions/4 {
			t.Errorf("n3 has received %v partitions, and the others have sent %v", got, sent()-before)
		}
		c.Stop("n3")
		c.Restart("n3")
		time.Sleep(4 * time.Second)
		c.Stop("n3")
		c.Stop("n2")
		time.Sleep(6 * time.Second)
		close(done)
		if w := <-worst; w.UnreachableMembers > 0 || w.OnShare || w.PendingIn == 0 || w.PendingOut == 0 || w.UnsyncedPartitions == 0 {
			t.Errorf("the highest values were %+v", w)
		}
		c.scrape("n1").want(t, healthy)
		c.scrape("n1").want(t, samples{"cluster_members_lost_total": 0})
	})
}

func TestMetricsOfASplit(t *testing.T) {
	testkit.FullOnly(t)
	runMonitored(t, 3, withPolicies(apiOf(90)), func(t *testing.T, c *monitored) {
		defer recovery.Require(t, c.Cluster)
		foreign := c.keyAt("n2", "api")
		c.Cut([]string{"n1"}, []string{"n2", "n3"})
		time.Sleep(time.Second)
		if d, _ := c.Node("n1").Allow(t.Context(), "api", foreign); !d.Allowed || d.Source != limiter.SourceShare {
			t.Fatalf("%+v", d)
		}
		c.scrape("n1").want(t, samples{"running_on_share": 1, "pending_usage_keys": 1, "cluster_majority": 0})
		if fill := c.scrape("n1")[`table_fill_ratio{table="shares"}`]; fill == 0 {
			t.Error("the table of shares is empty")
		}
		time.Sleep(12 * time.Second)
		c.scrape("n1").want(t, samples{"running_on_share": 1, "cluster_majority": 0, "cluster_unreachable_members": 2, "ready": 1})
		c.scrape("n2").want(t, samples{"running_on_share": 0, "cluster_majority": 1, "cluster_unreachable_members": 1})
		c.Heal()
		time.Sleep(20 * time.Second)
		for _, n := range c.Nodes() {
			c.scrape(n.Name()).want(t, healthy)
		}
	})
}

func TestMetricsOfASlowPeer(t *testing.T) {
	o := withPolicies(apiOf(90))
	o.Deadline = 50 * time.Millisecond
	runMonitored(t, 2, o, func(t *testing.T, c *monitored) {
		defer recovery.Require(t, c.Cluster)
		n1 := c.Node("n1")
		own := c.keyAt("n1", "api")
		foreign := c.keyAt("n2", "api")
		time.Sleep(tick.Until(tick.Length) + tick.Length - 20*time.Millisecond) // to 20 ms before a tick
		c.Slow("n2", 40*time.Millisecond)
		if _, err := n1.Allow(t.Context(), "api", own); err != nil {
			t.Fatal(err)
		}
		time.Sleep(80 * time.Millisecond) // of which changes are collected for 20
		if lag := c.scrape("n1")["replication_lag_seconds"]; lag < 0.05 || lag > 0.08 {
			t.Errorf("the lag is %v s, want 0.06", lag)
		}
		if d, _ := n1.Allow(t.Context(), "api", foreign); d.Source != limiter.SourceShare {
			t.Fatalf("%+v", d)
		}
		c.scrape("n1").want(t, samples{
			"running_on_share": 1, "cluster_majority": 1, "decision_duration_seconds_count": 2, "decision_duration_seconds_sum": 0.05,
			`decision_duration_seconds_bucket{le="0.025"}`: 1, `decision_duration_seconds_bucket{le="0.05"}`: 2,
		})
		c.Slow("n2", 0)
		time.Sleep(11 * time.Second)
		c.scrape("n1").want(t, healthy)
		if fill := c.scrape("n2")[`table_fill_ratio{table="replicas"}`]; fill == 0 {
			t.Error("the table of replicas is empty")
		}
	})
}

func TestMetricsOfClocksAndPolicies(t *testing.T) {
	testkit.FullOnly(t)
	runMonitored(t, 3, withPolicies(apiOf(90)), func(t *testing.T, c *monitored) {
		c.Start("client", testcluster.NodeOptions{Role: cluster.RoleClient})
		skew := func(want float64, names ...string) {
			t.Helper()
			for _, name := range names {
				if got := c.scrape(name)["clock_skew_seconds"]; got < want-0.01 || got > want+0.01 {
					t.Errorf("%s reports a skew of %v s, want %v", name, got, want)
				}
			}
		}
		set := func(name string, p policy.Policy) {
			if err := c.Node(name).SetPolicies(policies(t, p)); err != nil {
				t.Fatal(err)
			}
		}
		skew(0, "n1", "n3", "client")
		c.StepClock("n3", -7*time.Second)
		c.StepClock("client", 30*time.Second)
		set("n3", apiOf(91))
		time.Sleep(6 * time.Second)
		skew(7, "n1", "n3")
		if got := c.scrape("client")["clock_skew_seconds"]; got < 29 || got > 38 {
			t.Errorf("the client reports a skew of %v s, want 30 or 37", got)
		}
		for name, others := range map[string]float64{"n1": 1, "n2": 1, "client": 1, "n3": 3} {
			c.scrape(name).want(t, samples{"cluster_config_mismatch_members": others})
		}

		c.StepClock("n3", 7*time.Second)
		c.StepClock("client", -30*time.Second)
		set("n3", apiOf(90))
		time.Sleep(6 * time.Second)
		skew(0, "n1", "n3", "client")
		for _, n := range c.Nodes() {
			c.scrape(n.Name()).want(t, healthy)
		}
	})
}

// startObserved starts a node that is alone, with metrics.
func startObserved(t *testing.T, o murmurate.Options) (node *murmurate.Node, m *observe.Metrics) {
	m = observe.New(observe.Options{
		Policies:  o.Policies.Names(),
		Status:    func() murmurate.Status { return node.Status() },
		Forgotten: func() map[string]uint64 { return node.Forgotten() },

		InlineDecisions: func() map[string]map[string]uint64 { return node.InlineDecisions() },
	})
	o.Alone = true
	o.Observer = m
	node = start(t, o)
	return node, m
}

func TestMetricsOfKeys(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		node, m := startObserved(t, murmurate.Options{MaxKeys: 10, Policies: policies(t, named("api", hourly(10)))})
		const fill, near = `table_fill_ratio{table="owned"}`, `near_limit_keys{policy="api"}`
		scrape(t, m).want(t, healthy)
		scrape(t, m).want(t, samples{fill: 0, near: 0, "table_max_keys": 10})
		for i, checks := range []int{1, 8, 9, 10, 50} {
			for range checks {
				if _, err := node.Allow(t.Context(), "api", fmt.Sprint("key", i)); err != nil {
					t.Fatal(err)
				}
			}
		}
		scrape(t, m).want(t, samples{fill: 0.5, near: 3})
		time.Sleep(time.Minute)
		scrape(t, m).want(t, samples{fill: 0.5, near: 0})
		time.Sleep(2 * time.Hour)
		scrape(t, m).want(t, samples{fill: 0})
	})
}

func TestDurationCountsChecksAndNotWaiting(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		paced := policy.Policy{Name: "paced", Limits: []limiter.Limit{{Algorithm: limiter.LeakyBucket, Count: 1, Period: time.Second, Burst: 5}}}
		node, m := startObserved(t, murmurate.Options{Policies: policies(t, apiOf(1), paced, oneSlot("slot"))})
		ctx := t.Context()
		began := time.Now()
		counted := func(n float64) {
			t.Helper()
			scrape(t, m).want(t, samples{"decision_duration_seconds_count": n, "decision_duration_seconds_sum": 0})
		}
		_, _ = node.Peek(ctx, "api", "k")
		_, _ = node.Reset(ctx, "api", "k")
		_, _ = node.Allow(ctx, "no such policy", "k")
		counted(0)
		node.CheckAll(ctx, []policy.Request{{Policy: "api", Key: "a"}, {Policy: "api", Key: "b"}, {Policy: "api", Key: "c", Peek: true}, {Policy: "none"}})
		counted(2)
		if _, err := node.Grant(ctx, policy.Request{Policy: "slot", Key: "k"}); err != nil {
			t.Fatal(err)
		}
		counted(3)
		for _, name := range []string{"paced", "paced", "api", "api"} { // the last one takes two attempts
			if _, err := node.Wait(ctx, name, "k"); err != nil {
				t.Fatal(err)
			}
		}
		counted(8)
		if time.Since(began) < time.Hour {
			t.Error("nobody has waited")
		}
	})
}

func oneSlot(name string) policy.Policy {
	return policy.Policy{Name: name, Limits: []limiter.Limit{{Algorithm: limiter.Concurrency, Count: 1, Period: time.Minute}}}
}
