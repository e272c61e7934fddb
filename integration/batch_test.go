package integration

import (
	"errors"
	"math/rand/v2"
	"reflect"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

// A batch takes one round trip, and counts exactly while its keys move.
func TestBatchesWhileANodeJoins(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	const rounds = 300
	testcluster.Run(t, 3, func(t *testing.T, c *testcluster.Cluster) {
		c.Delay(time.Millisecond, 0)
		n := c.Node("n1")
		requests := []policy.Request{{Policy: "unknown", Key: "k"}}
		for _, key := range keys(100) {
			requests = append(requests, policy.Request{Policy: "tokens", Key: key})
		}
		round := func(want int64) {
			outcomes := n.CheckAll(t.Context(), requests)
			if !errors.Is(outcomes[0].Err, policy.ErrInput) {
				t.Errorf("an unknown policy: %v", outcomes[0].Err)
			}
			for i, o := range outcomes[1:] {
				if o.Err != nil || o.Decision.Limits[0].Remaining != want {
					t.Errorf("key %d: %+v, %v; want %d remaining", i, o.Decision.Result, o.Err, want)
					return
				}
			}
		}
		began := time.Now()
		done := make(chan struct{})
		round(rounds)
		if time.Since(began) != 2*time.Millisecond {
			t.Errorf("a batch took %v where a round trip is 2ms", time.Since(began))
		}
		go func() {
			defer close(done)
			for left := int64(rounds - 1); left >= 0 && !t.Failed(); left-- {
				round(left)
			}
		}()
		c.Start("n4", testcluster.NodeOptions{})
		<-done
		if c.Node("n4").Keys() == 0 {
			t.Error("no key has moved meanwhile")
		}
	}, tokens(rounds+1))
}

// Bursts that the bucket holds are admitted, though the first check of each asks for a lease
// that the others cannot wait for.
func TestTokenLoansDoNotDenyBursts(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	testcluster.Run(t, 3, func(t *testing.T, c *testcluster.Cluster) {
		key := keyOf(t, c.Node("n1").Node, "fast", "n1")
		burst := slices.Repeat([]policy.Request{{Policy: "fast", Key: key}}, 100)
		denied := 0
		for i := range 200 {
			for _, o := range c.Nodes()[1+i%2].CheckAll(t.Context(), burst) {
				if !o.Decision.Allowed {
					denied++
				}
			}
			time.Sleep(20 * time.Millisecond)
		}
		if denied > 200 {
			t.Errorf("%d of 20,000 were denied at half the rate", denied)
		}
	}, named("fast", limiter.PerSecond(10_000).WithBurst(100)))
}

// Nothing of an earlier batch shows in one that has its memory, whatever stood in a place before.
func TestCheckAllIntoMatchesCheck(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		narrow := hourly(2)
		twin := named("twin", hourly(3))
		narrow.Name = "narrow"
		twin.Match.Path = "/tokens"
		list := []policy.Policy{tokens(5), twin, named("pair", hourly(9), narrow)}
		batched := alone(t, list...)
		single := alone(t, list...)
		kinds := []policy.Request{
			{Policy: "tokens"}, {Policy: "pair"}, {Policy: "pair", Peek: true}, {Policy: "unknown"},
			{Attributes: visitor{path: "/tokens"}}, {Attributes: visitor{path: "/free"}},
		}
		var outcomes []policy.Outcome
		random := rand.New(rand.NewPCG(1, 2))
		for range 50 {
			var requests []policy.Request
			for _, key := range keys(random.IntN(300)) {
				r := kinds[random.IntN(len(kinds))]
				r.Key = key
				requests = append(requests, r)
			}
			outcomes = batched.CheckAllInto(t.Context(), outcomes, requests)
			for i, r := range requests {
				if d, err := single.Check(t.Context(), r); !reflect.DeepEqual(outcomes[i], policy.Outcome{Decision: d, Err: err}) {
					t.Fatalf("%+v:\n%+v, want\n%+v, %v", r, outcomes[i], d, err)
				}
			}
		}
	})
}

// Checks by several policies pause when they meet the hold of another node: not one after the other.
func TestBatchPausesOnce(t *testing.T) {
	t.Parallel()
	twin := named("twin", hourly(200))
	twin.Match.Path = "/tokens"
	testcluster.Run(t, 2, func(t *testing.T, c *testcluster.Cluster) {
		c.Delay(8*time.Millisecond, 0)
		takes := func(rs ...policy.Request) time.Duration {
			began := time.Now()
			c.Node("n1").CheckAll(t.Context(), rs)
			return time.Since(began)
		}
		local := policy.Request{Key: "k", Attributes: visitor{path: "/tokens"}, Peek: true}
		for takes(local) > 0 {
			local.Key += "k"
		}
		local.Peek = false
		var other sync.WaitGroup
		defer other.Wait()
		other.Go(func() { c.Node("n2").CheckAll(t.Context(), []policy.Request{local}) })
		time.Sleep(9 * time.Millisecond) // its first hold is open
		if took := takes(slices.Repeat([]policy.Request{local}, 60)...); took == 0 || took > 5*time.Millisecond {
			t.Errorf("the batch took %v, where a pause is 1ms", took)
		}
	}, tokens(1), twin)
}
