package replay

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/httpapi"
	"github.com/murmurate/murmurate/internal/cli/accesslog"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/server"
)

const gatewayPolicies = `
http: {trusted_proxies: [10.0.0.0/8], ipv6_prefix: 48}
policies:
  - name: keyless
    limits:
      - {name: burst, algorithm: token_bucket, rate: 6/min, burst: 12}
      - {name: daily, algorithm: quota, rate: 90/day, timezone: America/New_York, durable: false}
    exempt: [{path: /healthz}, {cidr: 192.0.2.4/32}]
    overrides:
      - {key: ip=192.0.2.5, blocked: true}
      - {key: ip=192.0.2.6, unlimited: true}
  - name: api
    match: {path: "/api/{tenant}/**"}
    key: [header:X-Api-Key | cookie:session | ip, path:tenant]
    cost: {by_method: [{method: POST, cost: 2}]}
    cooldown: 40s
    limits: [{name: rate, algorithm: sliding_window, rate: 3/min}]
    tiers: {by: header:X-Plan, sets: [{name: pro, limits: [{name: rate, algorithm: sliding_log, rate: 7/min}]}]}
    overrides: [{key_prefix: header:x-api-key=k0, limits: [{name: rate, algorithm: fixed_window, rate: 2/min}]}]
  - name: writes
    match: {method: [POST]}
    key: [global]
    cooldown: {for: 5s, extend: true}
    limits: [{algorithm: fixed_window, rate: 3/10s, align: first}]
  - name: search
    match: {path: /search, host: example.com}
    key: [lower(query:q)]
    limits: [{algorithm: leaky_bucket, rate: 4/min, burst: 2}]
  - name: trial
    shadow: true
    key: [ip/24]
    cooldown: 10s
    limits: [{algorithm: sliding_log, rate: 15/min}]
    overrides: [{cidr: 192.0.2.3/32, blocked: true}]
`

const leasePolicies = `
policies:
  - name: uploads
    key: [attr:user | ip]
    cost: {attr: size}
    limits:
      - {name: slots, algorithm: concurrency, count: 2, ttl: 5s}
      - {name: rate, algorithm: token_bucket, rate: 12/min, count_from: attr:plan, max_count: 30}
  - name: everybody
    key: [global]
    limits: [{algorithm: concurrency, count: 8}]
  - name: posts
    match: {method: [POST]}
    limits: [{algorithm: sliding_window, rate: 2/min}]
  - name: trial
    shadow: true
    limits: [{algorithm: concurrency, count: 1}]
`

const planPolicies = `
webhook: {url: "https://billing.invalid/hook", secret: "${WEBHOOK_SECRET}"}
policies:
  - name: budget
    match: {path: /api/**}
    cost: {named: [{name: input_tokens, default: 700}]}
    limits: [{algorithm: quota, durable: false, rate: 0.005/day, unit: usd, starts_at: "03:50", notify_at: [80%]}]
    prices:
      by: header:X-Plan
      per: 1M
      default: small
      sets: [{name: small, costs: {input_tokens: 0.15}}, {name: pro, costs: {input_tokens: 2.50}}]
  - name: credits
    limits:
      - {name: included, algorithm: quota, durable: false, rate: 5/week, anchor: sunday, soft: true}
      - {name: total, algorithm: quota, durable: false, rate: 100/lifetime}
  - name: probes
    match: {path: /healthz}
    key: [ip]
    cooldown: {for: [10s, 30s, 2min], forget_after: 3min, covers: {method: [GET]}}
    limits: [{algorithm: sliding_log, rate: 1/min}]
  - name: trial
    shadow: true
    match: {path: /search}
    key: [header:X-Api-Key]
    cooldown: {for: 20s, covers: {path: /**}}
    limits: [{algorithm: sliding_log, rate: 3/min}]
`

// randomRecord draws a request from few enough values that limits are reached.
func randomRecord(rng *rand.Rand) *accesslog.Record {
	pick := func(values ...string) string { return values[rng.IntN(len(values))] }
	r := &accesslog.Record{
		Addr: netip.MustParseAddr(pick("192.0.2.1", "192.0.2.1", "192.0.2.2", "192.0.2.3", "192.0.2.4", "192.0.2.5", "192.0.2.6",
			"10.0.0.1", "10.0.0.2", "2001:db8:0:1::1", "2001:db8:0:2::1")),
		Method: pick("GET", "GET", "HEAD", "POST", "OPTIONS"), Host: pick("example.com", "EXAMPLE.com:443", "example.org"),
		Target: pick("/", "/healthz", "/api/a/x", "/api/a/x", "//api/%61/y", "/api/b/x", "/search?q=Go", "/search?q=go", "/search?q=a&q=b"),
	}
	add := func(fields *[]accesslog.Field, name string, values ...string) {
		if value := pick(values...); value != "" {
			*fields = append(*fields, accesslog.Field{Name: name, Value: value})
		}
	}
	add(&r.Headers, "X-Api-Key", "", "", "k0", "k1")
	add(&r.Headers, "X-Plan", "", "", "pro", "other")
	add(&r.Headers, "Cookie", "", "a=b; session=s1")
	add(&r.Headers, "X-Forwarded-For", "", "192.0.2.1", "192.0.2.5, 198.51.100.7, 10.0.0.9")
	add(&r.Headers, "Access-Control-Request-Method", "", "POST")
	add(&r.Attrs, "user", "", "ana", "bo")
	add(&r.Attrs, "size", "", "1", "1", "2", "3", "3", "3", "many")
	add(&r.Attrs, "plan", "", "20")
	r.Duration = time.Duration(1+rng.IntN(20_000))*time.Millisecond + time.Microsecond // ends between two requests
	return r
}

func httpRequest(r *accesslog.Record, prefix string) *http.Request {
	request := httptest.NewRequestWithContext(context.Background(), r.Method, prefix+r.Target, http.NoBody)
	request.Host = r.Host
	request.RemoteAddr = netip.AddrPortFrom(r.Addr, 1).String()
	for _, h := range r.Headers {
		request.Header.Add(h.Name, h.Value)
	}
	if prefix != "" { // a gateway is not its own client, but names that last
		request.RemoteAddr = ""
		request.Header.Add("X-Forwarded-For", r.Addr.String())
	}
	return request
}

// metrics counts what a node reports of each policy and limit.
type metrics struct{ counts map[string]int64 }

func (m metrics) Decision(policyName, outcome string, _ limiter.Source) {
	if outcome == "shadow_denied" {
		outcome = "denied"
	}
	m.counts[policyName+" "+outcome]++
}
func (metrics) Denied(_, _ string)                                {}
func (metrics) UnknownTier(string)                                {}
func (metrics) QuotaUsed(_, _ string, _ float64, _ time.Duration) {}
func (metrics) Settlement(string)                                 {}
func (metrics) Forward(string)                                    {}

// asker returns a function that has a node decide a request, and reports whether it was admitted.
type asker func(t *testing.T, node *murmurate.Node, cfg Config, inFlight *sync.WaitGroup) func(*accesslog.Record) bool

func askGateway(t *testing.T, node *murmurate.Node, cfg Config, _ *sync.WaitGroup) func(*accesslog.Record) bool {
	handler := httpapi.New(httpapi.Options{Node: node, Client: testkit.Value(server.ClientAddress(&cfg.HTTP))}).Handler()
	return func(r *accesslog.Record) bool {
		w := httptest.NewRecorder()
		handler.ServeHTTP(w, httpRequest(r, "/gateway"))
		if w.Code != http.StatusOK && w.Code != http.StatusForbidden && w.Code != http.StatusTooManyRequests {
			t.Fatalf("the gateway answered %d: %s", w.Code, w.Body)
		}
		return w.Code == http.StatusOK
	}
}

// askLease holds a lease for the request's duration, as the middleware does.
func askLease(t *testing.T, node *murmurate.Node, cfg Config, inFlight *sync.WaitGroup) func(*accesslog.Record) bool {
	client := httpapi.WithClientAddress(testkit.Value(server.ClientAddress(&cfg.HTTP)))
	return func(r *accesslog.Record) bool {
		attributes := testkit.Value(httpapi.AttributesOf(httpRequest(r, ""), client, httpapi.WithAttributes(func(_ *http.Request, name string) string {
			for _, a := range r.Attrs {
				if a.Name == name {
					return a.Value
				}
			}
			return ""
		})))
		lease, d, err := node.Acquire(t.Context(), policy.Request{
			Attributes: attributes, DefaultKey: policy.JoinKey(policy.KeyPart{Kind: policy.KeyIP, Value: attributes.IPKey()}),
		})
		if err != nil && !strings.Contains(err.Error(), "attributes.size") {
			t.Fatal(err)
		}
		if !d.Allowed {
			return false
		}
		inFlight.Go(func() {
			time.Sleep(r.Duration)
			if err := lease.Release(t.Context()); err != nil {
				t.Error(err)
			}
		})
		return true
	}
}

// Replay and a real node decide every request alike, and count alike for every policy.
func TestMatchesNode(t *testing.T) {
	t.Parallel()
	seeds := uint64(1)
	if os.Getenv("E2E_LONG") != "" {
		seeds = 20
	}
	for _, c := range []struct {
		name, policies string
		ask            asker
		pace           time.Duration // the longest usual pause between requests
	}{
		{"default", "{}", askGateway, 100 * time.Millisecond},
		{"gateway", gatewayPolicies, askGateway, 2 * time.Second},
		{"plans", planPolicies, askGateway, 2 * time.Second},
		{"leases", leasePolicies, askLease, 2 * time.Second},
	} {
		for seed := range seeds {
			t.Run(fmt.Sprint(c.name, seed), func(t *testing.T) {
				t.Parallel()
				cfg := configOf(t, c.policies)
				synctest.Test(t, func(t *testing.T) { compareWithNode(t, cfg, c.ask, c.pace, rand.New(rand.NewPCG(seed, 20))) })
			})
		}
	}
}

func compareWithNode(t *testing.T, cfg Config, newAsk asker, pace time.Duration, rng *rand.Rand) {
	// In New York this day has 23 hours, and ends at 04:00 UTC.
	time.Sleep(time.Until(time.Date(2000, 4, 3, 3, 30, 0, 0, time.UTC)))
	observed := metrics{make(map[string]int64)}
	node := testkit.Value(murmurate.Start(t.Context(), murmurate.Options{Alone: true, Policies: testkit.Value(cfg.PolicySet()), Observer: observed}))
	var inFlight sync.WaitGroup
	defer func() {
		inFlight.Wait()
		if err := node.Close(context.Background()); err != nil {
			t.Error(err)
		}
	}()
	ask := newAsk(t, node, cfg, &inFlight)
	r := testkit.Value(New(cfg, nil))
	for i := range 2500 {
		time.Sleep(time.Duration(rng.Int64N(int64(pace))).Truncate(50 * time.Millisecond))
		record := randomRecord(rng)
		record.Time = time.Now()
		if err := errors.Join(r.Add(record), r.flush()); err != nil {
			t.Fatal(err)
		}
		if got, want := r.sides[0].outcome.admitted, ask(record); got != want {
			t.Fatalf("request %d, %+v: replay admitted: %v, the node: %v", i, record, got, want)
		}
	}
	replayed := make(map[string]int64)
	for _, p := range testkit.Value(r.Report(0)).Policies {
		replayed[p.Name+" allowed"] = p.Admitted
		replayed[p.Name+" denied"] = p.Denied - p.Invalid
		for _, l := range p.Limits {
			if l.Admitted == 0 || (l.Denied == 0 && !strings.HasSuffix(l.Definition, "soft")) {
				t.Errorf("the traffic does not exercise %+v", l)
			}
		}
	}
	if !maps.Equal(replayed, observed.counts) {
		t.Errorf("replay counted\n%v, the node\n%v", replayed, observed.counts)
	}
}
