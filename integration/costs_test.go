package integration

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

// yearly is a limit that refills too slowly to matter in these tests.
func yearly(name string, algorithm limiter.Algorithm, count int64, unit limiter.Unit) limiter.Limit {
	return limiter.Limit{Name: name, Algorithm: algorithm, Count: count, Period: 365 * 24 * time.Hour, Unit: unit}
}

// llm allows 10 requests, 1,000 input tokens and 500 output tokens.
func llm() policy.Policy {
	return policy.Policy{Name: "llm", Limits: []limiter.Limit{
		yearly("requests", limiter.TokenBucket, 10, limiter.Requests),
		yearly("input", limiter.TokenBucket, 1000, limiter.Tokens),
		yearly("output", limiter.TokenBucket, 500, limiter.Tokens),
	}}
}

// remainders returns a function that checks what each limit of a decision has left.
func remainders(t *testing.T, what string, allowed bool, want ...int64) func(policy.Decision, error) policy.Decision {
	return func(d policy.Decision, err error) policy.Decision {
		t.Helper()
		var got []int64
		for _, l := range d.Limits {
			got = append(got, l.Remaining)
		}
		if err != nil || d.Allowed != allowed || !slices.Equal(got, want) {
			t.Errorf("%s: allowed %t with %v left, %v; want %t with %v", what, d.Allowed, got, err, allowed, want)
		}
		return d
	}
}

// Random checks and settlements, at any node and over three policies with different
// owners, leave every limit with what a model says.
func TestNamedCostsAgainstAModel(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	quota := yearly("d", limiter.Quota, 300, limiter.Tokens)
	quota.Durable = true
	all := []policy.Policy{
		{Name: "one", Limits: []limiter.Limit{yearly("a", limiter.TokenBucket, 40, limiter.Requests), yearly("b", limiter.SlidingLog, 300, limiter.Tokens)}},
		{Name: "two", Limits: []limiter.Limit{yearly("c", limiter.SlidingWindow, 300, limiter.Bytes), quota}},
		{Name: "three", Limits: []limiter.Limit{yearly("e", limiter.FixedWindow, 300, limiter.Bytes)}},
	}
	names := []string{"a", "b", "c", "d", "e"}
	capacities := []int64{40, 300, 300, 300, 300}
	testcluster.RunWith(t, 3, testcluster.Options{Policies: all, Disks: true}, func(t *testing.T, c *testcluster.Cluster) {
		random := rand.New(rand.NewPCG(18, 1))
		node := func() *murmurate.Node { return c.Nodes()[random.IntN(3)].Node }
		// draw returns costs for some limits, and what each limit then costs.
		draw := func(otherwise []int64) (policy.Costs, []int64) {
			costs := policy.Costs{}
			each := slices.Clone(otherwise)
			for i, name := range names {
				if random.IntN(3) > 0 {
					each[i] = max(random.Int64N(capacities[i]/4)-5, 0)
					costs[name] = each[i]
				}
			}
			return costs, each
		}
		denials := 0
		for key := range 12 {
			used := make([]int64, len(names))
			left := func() (left []int64) {
				for i := range used {
					left = append(left, max(capacities[i]-used[i], 0))
				}
				return left
			}
			for step := range 20 {
				what := fmt.Sprintf("key %d, step %d", key, step)
				costs, estimates := draw([]int64{1, 1, 1, 1, 1})
				r := policy.Request{Attributes: visitor{}, Key: fmt.Sprint(key), Costs: &costs, Receipt: random.IntN(2) == 0}
				fits := true
				for i := range used {
					fits = fits && used[i]+max(estimates[i], 1) <= capacities[i]
				}
				for i := 0; fits && i < len(used); i++ {
					used[i] += estimates[i]
				}
				d := remainders(t, what, fits, left()...)(node().Check(t.Context(), r))
				if !fits {
					denials++
				}
				if d.Receipt == "" {
					continue
				}
				costs, actual := draw(estimates)
				for i := range used {
					used[i] += actual[i] - estimates[i]
				}
				remainders(t, what+", settled", true, left()...)(node().SettleCosts(t.Context(), d.Receipt, costs))
				remainders(t, what+", settled again", true, left()...)(node().SettleCosts(t.Context(), d.Receipt, policy.Costs{"tokens": 99}))
			}
		}
		if denials < 40 || denials > 200 {
			t.Errorf("%d of 240 checks were denied", denials)
		}
	})
}

func TestSettlingNamedCosts(t *testing.T) {
	t.Parallel()
	tiered := llm()
	tiered.Tiers = policy.Tiers{By: "attr:plan", Sets: []policy.TierSet{
		{Name: "pro", Limits: []limiter.Limit{yearly("input", limiter.TokenBucket, 9000, limiter.Requests)}},
	}}
	request := func(key string) policy.Request {
		return policy.Request{Policy: "llm", Key: key, Costs: &policy.Costs{"input": 700, "output": 0}}
	}
	run := func(name string, test func(t *testing.T, n *murmurate.Node)) {
		t.Run(name, func(t *testing.T) { testcluster.Lone(t, test, tiered) })
	}

	run("a peek estimates nothing", func(t *testing.T, n *murmurate.Node) {
		look := request("peek")
		look.Peek = true
		remainders(t, "the peek", true, 10, 1000, 500)(n.Check(t.Context(), look))
		receipt := estimated(t, n, look)
		remainders(t, "the settlement", true, 10, 1000, 480)(n.SettleCosts(t.Context(), receipt, policy.Costs{"output": 20}))
	})
	run("a single cost is that of every limit", func(t *testing.T, n *murmurate.Node) {
		receipt := estimated(t, n, request("single"))
		remainders(t, "the settlement", true, 7, 997, 497)(n.Settle(t.Context(), receipt, 3))
	})
	run("a check without named costs, in a tier", func(t *testing.T, n *murmurate.Node) {
		receipt := estimated(t, n, policy.Request{Policy: "llm", Key: "plain", Tier: "pro"})
		remainders(t, "the settlement", true, 9, 8950, 450)(n.SettleCosts(t.Context(), receipt, policy.Costs{"tokens": 50}))
	})
	run("invalid costs leave the receipt open for a debt", func(t *testing.T, n *murmurate.Node) {
		ctx := t.Context()
		receipt := estimated(t, n, request("wrong"))
		for want, costs := range map[string]policy.Costs{"valid names are requests, input, tokens, output": {"bytes": 1}, "must be 0 to": {"input": -1}} {
			if _, err := n.SettleCosts(ctx, receipt, costs); !errors.Is(err, policy.ErrInput) || !strings.Contains(err.Error(), want) {
				t.Errorf("%v: %v, want %s", costs, err, want)
			}
		}
		d := remainders(t, "after errors", true, 9, 300, 0)(n.SettleCosts(ctx, receipt, policy.Costs{"output": 600}))
		if d.Cost != 600 {
			t.Errorf("the cost is %d, want that of the limit closest to denying", d.Cost)
		}
		owing := policy.Request{Policy: "llm", Key: "wrong", Costs: &policy.Costs{"tokens": 0}}
		remainders(t, "a cost of 0 while in debt", false, 9, 300, 0)(n.Check(ctx, owing))
	})
	run("after the policy is gone", func(t *testing.T, n *murmurate.Node) {
		assigned := llm()
		assigned.Cost.Named = []policy.NamedCost{{Name: "answer", Limits: []string{"output"}, Default: new(int64(100))}}
		if err := n.SetPolicies(policies(t, assigned)); err != nil {
			t.Fatal(err)
		}
		receipt := estimated(t, n, policy.Request{Policy: "llm", Key: "gone"})
		if err := n.SetPolicies(policies(t, tokens(5))); err != nil {
			t.Fatal(err)
		}
		remainders(t, "the settlement", true, 9, 999, 470)(n.SettleCosts(t.Context(), receipt, policy.Costs{"answer": 30}))
	})
}

func TestNamedCostsInAShare(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	testcluster.Run(t, 3, func(t *testing.T, c *testcluster.Cluster) {
		n1 := c.Node("n1")
		key := ownedBy(t, c.Node("n2").Node, "llm")
		c.Cut([]string{"n1"}, []string{"n2"})
		time.Sleep(time.Second) // until the session is down, so that the owner never receives the check
		d, _ := n1.Check(t.Context(), policy.Request{Policy: "llm", Key: key, Costs: &policy.Costs{"input": 200, "output": 0}, Receipt: true})
		remainders(t, "a third of each limit above 10", true, 9, 133, 166)(d, nil)
		remainders(t, "settled", true, 9, 233, 106)(n1.SettleCosts(t.Context(), d.Receipt, policy.Costs{"input": 100, "output": 60}))

		c.Heal()
		c.Await(time.Minute, "the owner to be charged", func() bool { return left(t, c.Node("n2").Node, "llm", key) < 10 })
		remainders(t, "at the owner", true, 9, 900, 440)(c.Node("n2").Peek(t.Context(), "llm", key))
	}, llm())
}

// A node that remembers a denial does not repeat it for a request that fits.
func TestNamedCostsOfAHotKey(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	testcluster.Run(t, 3, func(t *testing.T, c *testcluster.Cluster) {
		key := ownedBy(t, c.Node("n2").Node, "llm")
		check := func(input, output int64) (policy.Decision, error) {
			return c.Node("n1").Check(t.Context(), policy.Request{Policy: "llm", Key: key, Costs: &policy.Costs{"input": input, "output": output}})
		}
		remainders(t, "first", true, 9, 100, 500)(check(900, 0))
		remainders(t, "too much input", false, 9, 100, 500)(check(200, 0))
		if d := remainders(t, "again", false, 9, 100, 500)(check(200, 10)); d.Source != limiter.SourceDeniedCache || d.Cost != 200 {
			t.Errorf("source %v and cost %d", d.Source, d.Cost)
		}
		remainders(t, "less input", true, 8, 0, 200)(check(100, 300))
	}, llm())
}

func TestNamedCostsSurviveARestart(t *testing.T) {
	t.Parallel()
	plan := policy.Policy{Name: "plan", Limits: []limiter.Limit{
		yearly("calls", limiter.Quota, 10, limiter.Requests), yearly("input", limiter.Quota, 1000, limiter.Tokens), yearly("output", limiter.Quota, 500, limiter.Tokens),
	}}
	for i := range plan.Limits {
		plan.Limits[i].Durable = true
		plan.Limits[i].Align = limiter.AlignFirst
	}
	run := runs(t, plan)
	run(func(n *murmurate.Node) {
		receipt := estimated(t, n, policy.Request{Policy: "plan", Key: "k", Costs: &policy.Costs{"input": 700, "output": 0}})
		n.SettleCostsSoon(receipt, policy.Costs{"input": 600, "output": 200})
	})
	run(func(n *murmurate.Node) {
		remainders(t, "after a restart", true, 9, 400, 300)(n.Peek(t.Context(), "plan", "k"))
	})
}

func TestWaitingWithNamedCosts(t *testing.T) {
	t.Parallel()
	paced := policy.Policy{
		Name: "paced",
		Limits: []limiter.Limit{
			yearly("calls", limiter.TokenBucket, 10, limiter.Requests), limiter.PerMinute(600).WithName("tokens"),
			{Name: "slots", Algorithm: limiter.Concurrency, Count: 5, Period: time.Minute},
		},
		Cost: policy.Cost{Named: []policy.NamedCost{{Name: "tokens", Max: new(int64(500))}}},
	}
	testcluster.Lone(t, func(t *testing.T, n *murmurate.Node) {
		request := func(tokens int64) policy.Request {
			return policy.Request{Attributes: visitor{}, Key: "k", Costs: &policy.Costs{"tokens": tokens}, Receipt: true}
		}
		began := time.Now()
		remainders(t, "at once", true, 9, 100, 5)(n.WaitCheck(t.Context(), request(500)))
		remainders(t, "after 10 s", true, 8, 0, 5)(n.WaitCheck(t.Context(), request(200)))
		lease, d, err := n.WaitAcquire(t.Context(), request(300))
		remainders(t, "after 40 s", true, 7, 0, 4)(d, err)
		if waited := time.Since(began); waited != 40*time.Second || lease == nil {
			t.Fatalf("waited %v for lease %v", waited, lease)
		}
		remainders(t, "the lease's receipt", true, 7, 250)(n.SettleCosts(t.Context(), d.Receipt, policy.Costs{"tokens": 50}))
		if _, err := n.WaitCheck(t.Context(), request(501)); !errors.Is(err, murmurate.ErrNever) {
			t.Errorf("above the maximum: %v", err)
		}
	}, paced)
}

func TestWaitCheckWithoutAPolicy(t *testing.T) {
	t.Parallel()
	testcluster.Lone(t, func(t *testing.T, n *murmurate.Node) {
		remainders(t, "nothing matches", true)(n.WaitCheck(t.Context(), policy.Request{Attributes: visitor{}, Key: "k"}))
	}, tokens(5))
}

// A remembered denial at a cost of 0 gives the right wait for a higher cost.
func TestCachedDenialAtZeroCost(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	testcluster.Run(t, 3, func(t *testing.T, c *testcluster.Cluster) {
		key := ownedBy(t, c.Node("n2").Node, "tokens")
		var d policy.Decision
		for _, cost := range []int64{60, 0, 2} {
			var err error
			d, err = c.Node("n1").Check(t.Context(), policy.Request{Policy: "tokens", Key: key, Costs: &policy.Costs{"tokens": cost}})
			if err != nil {
				t.Fatal(err)
			}
		}
		if d.Source != limiter.SourceDeniedCache || d.RetryAfter.Round(time.Second) != 2*time.Minute {
			t.Errorf("%v says to retry after %v", d.Source, d.RetryAfter)
		}
	}, named("tokens", limiter.PerHour(60)))
}
