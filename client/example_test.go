package client_test

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"time"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/client"
	"github.com/murmurate/murmurate/httpapi"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// startNode takes the place of a running daemon. Its policy "api" admits 2 calls an hour, and
// "tokens" 1,000 units a day.
func startNode() (address string, stop func()) {
	set, err := policy.NewSet(
		policy.Policy{Name: "api", Limits: []limiter.Limit{limiter.PerHour(2)}},
		policy.Policy{Name: "tokens", Limits: []limiter.Limit{limiter.PerDay(1000)}},
	)
	if err != nil {
		panic(err)
	}
	ctx := context.Background()
	node, err := murmurate.Start(ctx, murmurate.Options{Alone: true, Policies: set})
	if err != nil {
		panic(err)
	}
	server := httptest.NewServer(httpapi.New(httpapi.Options{Node: node}).Handler())
	return server.URL, func() {
		server.Close()
		_ = node.Close(ctx)
	}
}

// A program needs one client, which all its goroutines share.
func Example() {
	address, stop := startNode()
	defer stop()

	ctx := context.Background()
	c, err := client.New(client.Options{Addresses: []string{address}})
	if err != nil {
		panic(err)
	}
	defer func() { _ = c.Close(ctx) }()

	for range 3 {
		d, err := c.Allow(ctx, "api", "user:42")
		if err != nil {
			fmt.Println("the check failed:", err) // a denial is not an error
		}
		fmt.Println(d.Allowed, d.Remaining, d.RetryAfter.Round(time.Minute))
	}
	// Output:
	// true 1 0s
	// true 0 0s
	// false 0 30m0s
}

// A check charges an estimate, and its receipt corrects that when the cost is known.
func ExampleClient_Settle() {
	address, stop := startNode()
	defer stop()

	ctx := context.Background()
	c, err := client.New(client.Options{Addresses: []string{address}})
	if err != nil {
		panic(err)
	}
	defer func() { _ = c.Close(ctx) }()

	d, err := c.Check(ctx, policy.Request{Policy: "tokens", Key: "user:42", Cost: 500, Receipt: true})
	if err != nil {
		panic(err)
	}
	fmt.Println("left after the estimate:", d.Remaining)

	d, err = c.Settle(ctx, d.Receipt, 120)
	if err != nil {
		panic(err)
	}
	fmt.Println("left after the settlement:", d.Remaining)
	// Output:
	// left after the estimate: 500
	// left after the settlement: 880
}

// If no node answers, a check returns both an error and the decision of the failure mode.
func ExampleFailureMode() {
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusBadGateway) // its nodes are down
	}))
	defer proxy.Close()

	ctx := context.Background()
	c, err := client.New(client.Options{
		Addresses:   []string{proxy.URL},
		FailureMode: client.FailOpen,
		Logger:      slog.New(slog.DiscardHandler),
	})
	if err != nil {
		panic(err)
	}
	defer func() { _ = c.Close(ctx) }()

	d, err := c.Allow(ctx, "api", "user:42")
	fmt.Println(d.Allowed, d.Source, err != nil)
	// Output: true fail_open true
}
