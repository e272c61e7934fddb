// Client uses the Go client against the node at the URL in its argument, which has policies.yaml,
// and prints one line for each result. TestGoClients builds it with the client of each release.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"time"

	"github.com/murmurate/murmurate/client"
	"github.com/murmurate/murmurate/httpapi"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

var ctx = context.Background()

func main() {
	c, err := client.New(client.Options{Addresses: []string{os.Args[1]}, Timeout: time.Minute})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println("ping:", c.Ping(ctx))
	checks(c)
	leasesAndReceipts(c)
	middleware(c)
	administration(c)
	fmt.Println("close:", c.Close(ctx))
}

// show returns a function that prints a decision, without the times that vary.
func show(name string) func(policy.Decision, error) {
	return func(d policy.Decision, err error) {
		fmt.Printf("%s: allowed %t, policy %q, %d of %d left, cost %d, source %v, status %d, denied by %v, retry in %v, %s\n",
			name, d.Allowed, d.Policy, d.Remaining, d.Limit, d.Cost, d.Source, d.DenyStatus, d.DeniedBy(), d.RetryAfter.Round(time.Hour), kind(err))
		for _, l := range d.Limits {
			fmt.Printf("%s: limit %s is %v of %v, %d of %d left, cooling %t\n", name, l.Name, l.Algorithm, l.Unit, l.Remaining, l.Capacity, l.Cooling)
		}
	}
}

// kind names an error by what a program can test for, because its wording may change.
func kind(err error) string {
	if err == nil {
		return "no error"
	}
	for _, known := range []error{policy.ErrUnknownPolicy, policy.ErrInput, policy.ErrLapsed, client.ErrNever, client.ErrUnavailable} {
		if errors.Is(err, known) {
			return fmt.Sprintf("error %q", known)
		}
	}
	return fmt.Sprintf("error of type %T", err)
}

func checks(c *client.Client) {
	show("allow")(c.Allow(ctx, "search", "k"))
	show("peek")(c.Peek(ctx, "search", "k"))
	show("wait")(c.WaitN(ctx, "search", "k", 2))
	show("denial")(c.Allow(ctx, "search", "k"))
	show("never")(c.WaitN(ctx, "search", "other", 4))
	show("tier")(c.Check(ctx, policy.Request{Policy: "search", Key: "pro", Tier: "pro"}))
	show("inline")(c.Take(ctx, "k", limiter.PerHour(7)))
	show("login")(c.Allow(ctx, "login", "k"))
	show("cooldown")(c.Allow(ctx, "login", "k"))
	show("failure modes")(c.Check(ctx, policy.Request{Policy: "search", Key: "modes", OnUnreachable: new(policy.Deny), OnCut: new(policy.Conserve)}))
	batch := []policy.Request{{Policy: "search", Key: "a", Cost: 2}, {Policy: "none", Key: "a"}, {Policy: "search"}, {Policy: "search", Key: "b", Tier: "none"}}
	for i, o := range c.CheckAll(ctx, batch) {
		show(fmt.Sprint("batch item ", i))(o.Decision, o.Err)
	}
}

func leasesAndReceipts(c *client.Client) {
	d, err := c.Check(ctx, policy.Request{Policy: "uploads", Key: "settled", Cost: 100, Receipt: true})
	show("receipt")(d, err)
	show("settle")(c.Settle(ctx, d.Receipt, 60))
	show("invalid receipt")(c.Settle(ctx, "nonsense", 1))
	d, err = c.Check(ctx, policy.Request{Policy: "uploads", Key: "named", Costs: &policy.Costs{"bytes": 10}, Receipt: true})
	show("named costs")(d, err)
	show("settle named costs")(c.SettleCosts(ctx, d.Receipt, policy.Costs{"bytes": 30}))

	upload := policy.Request{Policy: "uploads", Key: "k", TTL: 3 * time.Second}
	lease, d, err := c.Acquire(ctx, upload)
	show("acquire")(d, err)
	if lease == nil {
		return
	}
	time.Sleep(4 * time.Second) // the client must renew the lease meanwhile
	_, d, err = c.Acquire(ctx, upload)
	show("no slot")(d, err)
	fmt.Println("renewal:", lease.Err())
	fmt.Println("release:", lease.Release(ctx))
	show("after release")(c.Peek(ctx, "uploads", "k"))
}

// middleware makes the client load the node's policies, and send the attributes that they use.
func middleware(c *client.Client) {
	handler := httpapi.Middleware(c, httpapi.ByHeader("X-Api-Key"))(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	for i, call := range []struct{ path, key, header, value string }{
		{"/search", "m", "Accept", "*/*"}, {"/search", "m", "X-Internal", "1"}, {"/search", "p", "X-Plan", "pro"},
		{"/search", "leaked", "Accept", "*/*"}, {"/uploads", "m", "Accept", "*/*"}, {"/other", "m", "Accept", "*/*"},
	} {
		r, w := httptest.NewRequestWithContext(ctx, http.MethodGet, call.path, nil), httptest.NewRecorder()
		r.Header.Set("X-Api-Key", call.key)
		r.Header.Set(call.header, call.value)
		handler.ServeHTTP(w, r)
		fmt.Printf("middleware %d: %v gets %d, remaining %q, body %q\n", i, call, w.Code, w.Header().Get("RateLimit-Remaining"), w.Body)
	}
}

func administration(c *client.Client) {
	_, err := c.SetOverride(ctx, "search", "vip", policy.Override{Limits: []limiter.Limit{{Algorithm: limiter.SlidingLog, Count: 9, Period: time.Hour}}}, 48*time.Hour)
	fmt.Println("set override:", kind(err))
	show("overridden")(c.Allow(ctx, "search", "vip"))
	o, found, err := c.Override(ctx, "search", "vip")
	fmt.Println("override:", found, o.Policy, len(o.Override.Limits), o.Expires.Round(time.Hour), o.Node, kind(err))
	all, err := c.Overrides(ctx)
	fmt.Println("overrides:", len(all), kind(err))
	removed, err := c.RemoveOverride(ctx, "search", "vip")
	fmt.Println("remove override:", removed, kind(err))
	show("reset")(c.Reset(ctx, "search", "k"))
	fmt.Println("reset policy:", kind(c.ResetPolicy(ctx, "login")))
	show("after reset")(c.Allow(ctx, "login", "k"))
}
