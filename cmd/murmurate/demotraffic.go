package main

import (
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"net/http"
	"net/netip"
	"time"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// The steady part of the sample traffic: half of it comes from a few clients that ask for far
// more than the policy grants, half from many that stay below.
const (
	demoPolicy = "demo"
	demoRate   = 200 // checks per second, over all nodes
	demoPerKey = 10  // per second, what the policy grants each key
	demoBurst  = 20
	demoHeavy  = 3  // keys, each asking for about 33 per second
	demoLight  = 37 // keys, each asking for about 3 per second
)

// demoExport is what the one-line limit "100/min" declares.
var demoExport = limiter.Limit{Name: "export", Algorithm: limiter.SlidingLog, Count: 100, Period: time.Minute}

// demoExportRate is its checks per second, all from one client.
const demoExportRate = 15

// demoPolicies are the policies of the sample traffic and the built-in one.
func demoPolicies(hasDataDir bool) (*policy.Set, error) {
	limit := func(name string, count int64, period time.Duration, burst int64) limiter.Limit {
		return limiter.Limit{Name: name, Algorithm: limiter.TokenBucket, Count: count, Period: period, Burst: burst}
	}
	byAPIKey := []string{"header:X-Api-Key"}
	return policy.NewSet(
		policy.Default(),
		policy.Policy{Name: demoPolicy, Limits: []limiter.Limit{limit("", demoPerKey, time.Second, demoBurst)}},
		policy.Policy{
			Name: "api", Match: policy.Match{Path: "/api/**"}, Key: byAPIKey,
			Limits: []limiter.Limit{limit("second", 50, time.Second, 100), limit("minute", 1800, time.Minute, 900)},
		},
		policy.Policy{
			Name: "login", Match: policy.Match{Path: "/login", Method: []string{http.MethodPost}}, Key: []string{"ip"},
			Limits: []limiter.Limit{limit("minute", 5, time.Minute, 5)},
		},
		policy.Policy{
			Name: "search", Match: policy.Match{Path: "/search"}, Key: byAPIKey, Shadow: true,
			Limits: []limiter.Limit{limit("second", 5, time.Second, 10)},
		},
		demoPlan(hasDataDir),
	)
}

// sampleRequests returns the checks of one of demoRate intervals in a second, at a time since
// the demo began.
func sampleRequests(at time.Duration) []policy.Request {
	rs := []policy.Request{{Policy: demoPolicy, Key: sampleKey()}}
	send := func(perSecond float64, policyName string, r demoRequest) {
		for n := int(perSecond) + pick(demoRate); n >= demoRate; n -= demoRate {
			rs = append(rs, policy.Request{Policy: policyName, Attributes: r})
		}
	}
	wave := func(period time.Duration) float64 { return math.Sin(2 * math.Pi * at.Seconds() / period.Seconds()) }
	during := func(length, every time.Duration) bool { return at%every >= every-length }

	tenant := fmt.Sprintf("tenant-%d", 1+pick(1+pick(60))) // the first are the busiest
	send(220+70*wave(3*time.Minute)+25*wave(37*time.Second), "api", demoRequest{http.MethodGet, "/api/orders", tenant, 0})
	send(30+10*wave(70*time.Second), "search", demoRequest{http.MethodGet, "/search", tenant, 0})
	send(14+8*wave(2*time.Minute), "search", demoRequest{http.MethodGet, "/search", "price-crawler", 0})
	send(4, "login", demoRequest{http.MethodPost, "/login", "", 1 + pick(200)})
	if during(20*time.Second, 50*time.Second) {
		send(160, "api", demoRequest{http.MethodGet, "/api/export", "bulk-export", 0})
	}
	if during(30*time.Second, 130*time.Second) { // somebody guesses passwords
		send(60, "login", demoRequest{http.MethodPost, "/login", "", 250 + pick(2)})
	}
	if pick(demoRate) < demoExportRate {
		rs = append(rs, policy.Request{Limit: &demoExport, Isolated: true, Key: "nightly-sync"})
	}
	if pick(demoRate) < demoPlanRate {
		rs = append(rs, samplePurchase())
	}
	return rs
}

// sampleKey picks who asks the policy "demo" next.
func sampleKey() string {
	if pick(2) == 0 {
		return fmt.Sprintf("heavy-%d", pick(demoHeavy))
	}
	return fmt.Sprintf("light-%d", pick(demoLight))
}

func pick(n int) int {
	return rand.IntN(n) //nolint:gosec // sample traffic: there is nothing to guess
}

// demoRequest is a made-up HTTP request. It implements policy.Attributes.
type demoRequest struct {
	method, path, apiKey string
	host                 int // the last byte of the client's address
}

func (r demoRequest) Method() string { return r.method }
func (r demoRequest) Path() string   { return r.path }
func (r demoRequest) IPKey() string  { return r.Addr().String() }

func (r demoRequest) Addr() netip.Addr {
	return netip.AddrFrom4([4]byte{203, 0, 113, byte(r.host)})
}

func (r demoRequest) Header(name string) string {
	if name == "X-Api-Key" {
		return r.apiKey
	}
	return ""
}

func (demoRequest) Host() string                            { return "shop.example" }
func (demoRequest) Cookie(string) string                    { return "" }
func (demoRequest) Query(string) string                     { return "" }
func (demoRequest) Attr(string) string                      { return "" }
func (demoRequest) Repeats(policy.KeyKind, string) []string { return nil }

// tally counts the checks that one node answered.
type tally struct {
	Allowed int `json:"allowed"`
	Denied  int `json:"denied"`
}

// sample sends one check to node and counts its answer.
func (m *demoMember) sample(ctx context.Context, node *murmurate.Node, r policy.Request) {
	// With an error the decision is the failure mode's, and counts as well.
	d, _ := node.Check(ctx, r)
	if d.Allowed {
		m.allowed.Add(1)
	} else {
		m.denied.Add(1)
	}
}
