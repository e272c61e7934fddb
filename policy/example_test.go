package policy_test

import (
	"context"
	"fmt"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// A check names a policy and a key. It is charged to all limits of the policy, or to none.
func Example() {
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
func ExampleMatch() {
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
func ExamplePrices() {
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
