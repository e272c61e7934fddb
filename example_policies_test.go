package murmurate_test

import (
	"context"
	"fmt"
	"time"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// A limit is a plain value, which a node enforces for each key.
func ExampleNode_Take_perKey() {
	ctx := context.Background()
	node, err := murmurate.Start(ctx, murmurate.Options{Alone: true})
	if err != nil {
		panic(err)
	}
	defer func() { _ = node.Close(ctx) }()

	limit := limiter.PerHour(6).WithBurst(2) // two at once, and then one every ten minutes
	for range 3 {
		d, err := node.Take(ctx, "alice", limit)
		if err != nil {
			panic(err)
		}
		// These are fields of the limiter.Result in the decision.
		fmt.Println(d.Allowed, d.Remaining, d.RetryAfter.Round(time.Minute), d.Source)
	}
	// Output:
	// true 1 0s owner
	// true 0 0s owner
	// false 0 10m0s owner
}

// A token bucket refills all the time. A sliding log never admits more than its count in any period.
func ExampleNode_Take_algorithms() {
	ctx := context.Background()
	node, err := murmurate.Start(ctx, murmurate.Options{Alone: true})
	if err != nil {
		panic(err)
	}
	defer func() { _ = node.Close(ctx) }()

	bucket := limiter.PerHour(2)
	strict := bucket.WithAlgorithm(limiter.SlidingLog)
	for _, limit := range []limiter.Limit{bucket, strict} {
		for range 3 {
			d, err := node.Take(ctx, "alice", limit)
			if err != nil {
				panic(err)
			}
			if !d.Allowed {
				fmt.Println(limit.Algorithm, "admits the third call in", d.RetryAfter.Round(time.Minute))
			}
		}
	}
	// Output:
	// token_bucket admits the third call in 30m0s
	// sliding_log admits the third call in 1h0m0s
}

// A check names a policy and a key. It is charged to all limits of the policy, or to none.
func ExampleNode_Check_policy() {
	set, err := policy.NewSet(policy.Policy{
		Name: "export",
		Limits: []limiter.Limit{
			limiter.PerHour(10).WithName("hourly"),
			limiter.PerDay(50).WithName("daily"),
		},
	})
	if err != nil {
		panic(err)
	}
	ctx := context.Background()
	node, err := murmurate.Start(ctx, murmurate.Options{Alone: true, Policies: set})
	if err != nil {
		panic(err)
	}
	defer func() { _ = node.Close(ctx) }()

	for range 2 {
		d, err := node.Check(ctx, policy.Request{Policy: "export", Key: "user:42", Cost: 6})
		if err != nil {
			panic(err)
		}
		fmt.Println("allowed:", d.Allowed)
		for _, limit := range d.Limits {
			fmt.Println(limit.Name, "has", limit.Remaining, "left")
		}
	}
	// Output:
	// allowed: true
	// export/hourly has 4 left
	// export/daily has 44 left
	// allowed: false
	// export/hourly has 4 left
	// export/daily has 44 left
}

// A policy can select HTTP requests and build their keys. Another spelling of a path does not evade it.
func ExampleNode_Check_match() {
	set, err := policy.NewSet(policy.Policy{
		Name:   "reports",
		Match:  policy.Match{Method: []string{"POST"}, Path: "/{tenant}/reports"},
		Key:    []string{"path:tenant"},
		Limits: []limiter.Limit{limiter.PerHour(1)},
	})
	if err != nil {
		panic(err)
	}
	ctx := context.Background()
	node, err := murmurate.Start(ctx, murmurate.Options{Alone: true, Policies: set})
	if err != nil {
		panic(err)
	}
	defer func() { _ = node.Close(ctx) }()

	for _, path := range []string{"/acme/reports", "/acme/Reports/", "/globex/reports", "/acme/orders"} {
		// The middleware of package httpapi takes these values from the request.
		attributes := policy.Values{RequestMethod: "POST", RequestPath: path}
		d, err := node.Check(ctx, policy.Request{Attributes: attributes})
		if err != nil {
			panic(err)
		}
		fmt.Println(path, d.Allowed)
	}
	// Output:
	// /acme/reports true
	// /acme/Reports/ false
	// /globex/reports true
	// /acme/orders true
}

// Prices turn the tokens of a call into money.
func ExampleNode_Check_prices() {
	spec := policy.LimitSpec{Algorithm: "quota", Rate: "20/month", Unit: "usd", Durable: new(false)} // or give the node a DataDir
	budget, err := spec.Limit()
	if err != nil {
		panic(err)
	}
	set, err := policy.NewSet(policy.Policy{
		Name:   "llm",
		Limits: []limiter.Limit{budget},
		Prices: policy.Prices{
			Per: 1_000_000,
			Sets: []policy.PriceSet{{
				Name:  "chat",
				Costs: map[string]policy.Amount{"input_tokens": 2_500_000, "output_tokens": 10_000_000}, // in millionths: $2.50 and $10
			}},
		},
	})
	if err != nil {
		panic(err)
	}
	ctx := context.Background()
	node, err := murmurate.Start(ctx, murmurate.Options{Alone: true, Policies: set})
	if err != nil {
		panic(err)
	}
	defer func() { _ = node.Close(ctx) }()

	costs := policy.Costs{"input_tokens": 100_000, "output_tokens": 5_000}
	d, err := node.Check(ctx, policy.Request{Policy: "llm", Key: "team:7", Costs: &costs})
	if err != nil {
		panic(err)
	}
	fmt.Println("dollars left:", policy.Amount(d.Remaining))
	// Output: dollars left: 19.70
}
