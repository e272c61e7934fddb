package limiter_test

import (
	"context"
	"fmt"
	"time"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/limiter"
)

// A limit is a plain value, which a node enforces for each key.
func Example() {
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
func ExampleLimit_WithAlgorithm() {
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

// Limits other than rates are written as struct literals.
func ExampleLimit() {
	monthly := limiter.Limit{
		Algorithm: limiter.Quota,
		Count:     10_000,
		Align:     limiter.AlignCalendar,
		Calendar:  limiter.Month,
		Period:    30 * 24 * time.Hour, // the nominal length of a month
		Durable:   true,                // needs a node with a data directory
	}
	// The Period of a concurrency limit is the TTL of its leases.
	parallel := limiter.Limit{Algorithm: limiter.Concurrency, Count: 4, Period: limiter.DefaultTTL}
	fmt.Println(monthly.Validate(), parallel.Validate())

	parallel.Period = 0
	fmt.Println(parallel.Validate())
	// Output:
	// <nil> <nil>
	// ttl: must be 1ms to 24 hours
}
