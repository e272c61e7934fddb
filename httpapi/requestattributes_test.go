package httpapi

import (
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// One check is asked for, with what policies look at; those that do not match
// and those that exempt say nothing.
func TestMiddlewareMatches(t *testing.T) {
	t.Parallel()
	direct := newAddress(t, ClientAddressOptions{TrustedProxies: []string{NoProxies}})
	search := policy.Policy{
		Name: "search", Match: policy.Match{Path: "/search"},
		Limits: []limiter.Limit{{Algorithm: limiter.TokenBucket, Count: 10, Period: time.Minute}},
		Tiers: policy.Tiers{By: "attr:plan", Sets: []policy.TierSet{{Name: "pro", Limits: []limiter.Limit{
			{Algorithm: limiter.TokenBucket, Count: 100, Period: time.Minute}}}}},
		Exempt: []policy.Exemption{{CIDR: "10.0.0.0/8"}},
	}
	posts := policy.Policy{
		Name: "posts", Match: policy.Match{Method: []string{"POST"}},
		Limits: []limiter.Limit{{Algorithm: limiter.TokenBucket, Count: 5, Period: time.Minute}},
	}
	tests := []struct {
		why, method, target, from, plan string
		opts                            []Option
		policies                        string // RateLimit-Policy
	}{
		{"none", "GET", "/other", "", "", nil, ""},
		{"one", "GET", "/search", "", "", nil, `"search";q=10;w=60`},
		{"one, on the path's normal form", "GET", "/a/..//search", "", "", nil, `"search";q=10;w=60`},
		{"two", "POST", "/search", "", "", nil, `"search";q=10;w=60, "posts";q=5;w=60`},
		{"a tier", "GET", "/search", "", "pro", nil, `"search";q=100;w=60`},
		{"exempt", "GET", "/search", "10.1.2.3:80", "", nil, ""},
		{"exempt from one of two", "POST", "/search", "10.1.2.3:80", "", nil, `"posts";q=5;w=60`},
		{"exactly one", "GET", "/search", "", "", []Option{WithPolicy("posts")}, `"posts";q=5;w=60`},
	}
	for _, tt := range tests {
		t.Run(tt.why, func(t *testing.T) {
			t.Parallel()
			node := newFake(t, search, posts)
			seen := false
			opts := append([]Option{WithClientAddress(direct), WithAttributes(func(_ *http.Request, name string) string {
				if name == "plan" {
					return tt.plan
				}
				return ""
			})}, tt.opts...)
			h := Middleware(node, ByMethod(), opts...)(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { _, seen = DecisionFrom(r.Context()) }))
			r := httptest.NewRequest(tt.method, tt.target, nil)
			if tt.from != "" {
				r.RemoteAddr = tt.from
			}
			w := httptest.NewRecorder()
			h.ServeHTTP(w, r)
			if w.Code != http.StatusOK || !seen || len(node.asked) != 1 {
				t.Fatalf("got %d, a decision in the context: %v, asked %d times", w.Code, seen, len(node.asked))
			}
			if got := w.Header().Get("RateLimit-Policy"); got != tt.policies {
				t.Errorf("RateLimit-Policy is %q, want %q", got, tt.policies)
			}
			if limited := w.Header().Get("RateLimit-Limit") != ""; limited != (tt.policies != "") {
				t.Errorf("fields are %v", w.Header())
			}
		})
	}
}

// A middleware that had nothing to limit leaves what another decided.
func TestNestedWithNothingToLimit(t *testing.T) {
	t.Parallel()
	limited := newFake(t, policy.Default())
	idle := newFake(t, keyed("idle", policy.Match{Path: "/nowhere"}, "ip"))
	for why, order := range map[string][2]*fakeNode{"inside": {limited, idle}, "outside": {idle, limited}} {
		var d policy.Decision
		app := http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { d, _ = DecisionFrom(r.Context()) })
		w := serve(Middleware(order[0], ByMethod())(Middleware(order[1], ByMethod())(app)), http.MethodGet, "/", "")
		if d.Policy != policy.DefaultName || d.Source != limiter.SourceOwner || w.Header().Get("RateLimit-Limit") != "100" {
			t.Errorf("%s: the handler saw %+v, the client %v", why, d, w.Header())
		}
	}
}

// The middleware peeks first only if an applicable policy can delay.
func TestPeeksOnlyIfADelayIsPossible(t *testing.T) {
	t.Parallel()
	leaky := policy.Policy{Name: "leaky", Match: policy.Match{Path: "/queue"}, Limits: []limiter.Limit{
		{Algorithm: limiter.LeakyBucket, Count: 1, Period: time.Second, Burst: 5}}}
	for _, tt := range []struct {
		target  string
		hurried bool
		asked   []bool // whether for a look
	}{
		{"/queue", true, []bool{true, false}},
		{"/queue", false, []bool{false}},
		{"/", true, []bool{false}},
	} {
		node := newFake(t, leaky, policy.Default())
		h := Middleware(node, ByMethod())(http.NotFoundHandler())
		if tt.hurried {
			h = http.TimeoutHandler(h, time.Hour, "")
		}
		serve(h, http.MethodGet, tt.target, "")
		if len(node.asked) != len(tt.asked) {
			t.Fatalf("%+v: asked %d times", tt, len(node.asked))
		}
		for i, peek := range tt.asked {
			if node.asked[i].Peek != peek {
				t.Errorf("%+v: asked %+v", tt, node.asked[i])
			}
		}
	}
}

// Each match reads the attribute in the policy's key, so the reads count the matches.
func TestMiddlewareMatchesAtMostOnce(t *testing.T) {
	t.Parallel()
	leaky := policy.Policy{Name: "leaky", Match: policy.Match{Path: "/queue"}, Limits: []limiter.Limit{
		{Algorithm: limiter.LeakyBucket, Count: 1, Period: time.Second, Burst: 5}}}
	slots := uploads()
	slots.Match.Path = "/uploads"
	reads := func(others ...policy.Policy) (n int) {
		node := newFake(t, append(others, keyed("api", policy.Match{}, "attr:user"))...)
		h := Middleware(node, ByMethod(), WithAttributes(func(*http.Request, string) string { n++; return "ana" }))
		serve(http.TimeoutHandler(h(http.NotFoundHandler()), time.Hour, ""), http.MethodGet, "/", "")
		return n
	}
	if got := reads(); got != 1 {
		t.Errorf("%d matches, want only the node's", got)
	}
	if got := reads(leaky, slots); got != 2 {
		t.Errorf("%d matches beside a leaky bucket and a concurrency limit, want the node's and one more", got)
	}
}
