package integration

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate/internal/node"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/node/decide"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/limiter/keyspace"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

var yearlyInline = limiter.Limit{Name: "api", Algorithm: limiter.Quota, Count: 5, Period: 365 * 24 * time.Hour, Align: limiter.AlignFirst, InMemory: true}

// addCounters makes count counters of an origin that last a year, as far as there is room.
func addCounters(t *testing.T, n *murmurate.Node, o limiter.Origin, count int) {
	t.Helper()
	engine := (*node.Node)(n).Engine()
	for i := range count {
		key := fmt.Sprint(o, i)
		if o != limiter.OriginInline {
			set := keyspace.CounterOp{Kind: keyspace.OpSet, Value: 1, Expiry: keyspace.Expiry{When: keyspace.ExpireAfter, Millis: yearlyInline.Period.Milliseconds()}}
			engine.Count(t.Context(), o, new(decide.Pass), []decide.Command{{Key: engine.Key(decide.NamespaceOf("test"), key), CounterOp: set}})
			continue
		}
		// Every other counter is made by a settlement.
		settles := i%2 == 0
		d, _ := n.Check(t.Context(), policy.Request{Limit: &yearlyInline, Key: key, Isolated: true, Peek: settles, Receipt: settles})
		if settles {
			_, _ = n.Settle(t.Context(), d.Receipt, 1) // the callers check the counters
		}
	}
}

func tableCondition(n *murmurate.Node) string {
	conditions := n.Readiness().Conditions
	if i := slices.IndexFunc(conditions, func(c cluster.Condition) bool { return c.Name == "table" && !c.OK }); i >= 0 {
		return conditions[i].Detail
	}
	return ""
}

func TestCallersDoNotCrowdOutPolicies(t *testing.T) {
	t.Parallel()
	quota := monthlyQuota
	quota.Durable = false
	quota.InMemory = true
	for o, effect := range map[limiter.Origin]string{
		limiter.OriginInline: "may be forgotten; entries", limiter.OriginRedis: "no room for new keys of redis;", limiter.OriginEnvoy: "may be forgotten; entries",
	} {
		n := start(t, murmurate.Options{Alone: true, MaxKeys: 1000, Policies: policies(t, apiWith(quota))})
		addCounters(t, n, o, 2000)
		if got := tableCondition(n); !strings.Contains(got, effect) || !n.Readiness().Ready {
			t.Errorf("%v: the condition reads %q", o, got)
		}
		for i := range 500 {
			if d, err := n.Allow(t.Context(), "api", fmt.Sprint("customer", i)); err != nil || !d.Allowed || d.Source != limiter.SourceOwner {
				t.Fatalf("%v: customer %d: %+v, %v", o, i, d.Result, err)
			}
		}
		if got := tableCondition(n); !strings.Contains(got, "entries in use: policy 500") {
			t.Errorf("%v: the condition reads %q", o, got)
		}
		if _, err := n.Purge(t.Context(), o); err != nil || tableCondition(n) != "" {
			t.Errorf("%v: after the purge: %v, %q", o, err, tableCondition(n))
		}
	}
}

func TestPurgeReachesEveryOwnerAndReplica(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := testcluster.New(t, testcluster.Options{})
		for _, name := range []string{"n1", "n2", "n3"} {
			c.Start(name, testcluster.NodeOptions{})
		}
		together(c)
		n := c.Node("n1").Node
		sizes := map[limiter.Origin]int{limiter.OriginInline: 20, limiter.OriginRedis: 30, limiter.OriginEnvoy: 40}
		for o, size := range sizes {
			addCounters(t, n, o, size)
		}
		if _, err := n.Allow(t.Context(), policy.DefaultName, "k"); err != nil {
			t.Fatal(err)
		}
		c.Stop("n3") // its counters keep their origins
		together(c)
		if _, err := n.Purge(t.Context(), limiter.OriginPolicy); !errors.Is(err, policy.ErrInput) {
			t.Errorf("purging policies: %v", err)
		}
		for o, size := range sizes {
			if got, err := n.Purge(t.Context(), o); got != size || err != nil {
				t.Errorf("purged %d of %v, want %d (%v)", got, o, size, err)
			}
		}
		time.Sleep(time.Second)
		wantRemaining(t, n, policy.DefaultName, "k", 99)
		c.Kill("n2")
		if _, err := n.Purge(t.Context(), limiter.OriginRedis); err == nil || !strings.Contains(err.Error(), `node "n2"`) {
			t.Errorf("with a dead node: %v", err)
		}
		if s := n.Status(); s.OwnedKeys+s.ReplicaKeys != 1 {
			t.Errorf("%d owned counters and %d replicas remain, want only the policy's", s.OwnedKeys, s.ReplicaKeys)
		}
	})
}
