package client_test

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/client"
	"github.com/murmurate/murmurate/httpapi"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// flooded is a client and its node, on a simulated network.
type flooded struct {
	*client.Client
	t        *testing.T
	node     *murmurate.Node
	requests atomic.Int64 // that the node has got
	denials  atomic.Int64 // that callers have seen
}

// withFlooded runs test in a bubble, with the policy "api" and those limits.
func withFlooded(t *testing.T, o client.Options, limits []limiter.Limit, test func(t *testing.T, f *flooded)) {
	synctest.Test(t, func(t *testing.T) {
		f := &flooded{t: t}
		var api http.Handler
		f.node, api = startAPI(t, policy.Policy{Name: "api", Limits: limits})
		o.Token = adminToken
		f.Client = connectInMemory(t, o, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			f.requests.Add(1)
			api.ServeHTTP(w, r)
		}))
		test(t, f)
	})
}

// check makes n checks of key, a millisecond apart, and returns the last decision.
func (f *flooded) check(key string, n int) (d policy.Decision) {
	for range n {
		time.Sleep(time.Millisecond)
		d = testkit.Value(f.Allow(f.t.Context(), "api", key))
		if !d.Allowed {
			f.denials.Add(1)
		}
	}
	return d
}

// flood checks the key "k" until the client answers by itself.
func (f *flooded) flood() {
	f.t.Helper()
	if d := f.check("k", 30); d.Source != limiter.SourceDeniedCache {
		f.t.Fatalf("after a flood: %+v", d)
	}
}

// counted returns how many denials of key the node knows.
func (f *flooded) counted(policyName, key string) (n int64) {
	for _, status := range testkit.Value(f.node.Why(f.t.Context(), policy.Target{Policy: policyName, Key: key})).Policies {
		for _, series := range status.Denials {
			n += series.Count
		}
	}
	return n
}

func TestFloodReachesTheNodeAsCounts(t *testing.T) {
	t.Parallel()
	for _, o := range []client.Options{{}, {RetryChecks: true}} {
		withFlooded(t, o, hourly(5), func(t *testing.T, f *flooded) {
			if d := f.check("k", 5+20); d.Source != limiter.SourceOwner || f.requests.Load() != 25 {
				t.Errorf("the 20th denial is %+v, after %d requests", d, f.requests.Load())
			}
			var callers sync.WaitGroup
			for range 4 {
				callers.Go(func() { f.check("k", 2500) })
			}
			callers.Wait()
			if n := f.requests.Load(); n > 100 {
				t.Errorf("10,000 denials took %d requests", n)
			}

			cached := f.check("k", 1)
			exact := testkit.Value(f.node.Peek(t.Context(), "api", "k"))
			if cached.Source != limiter.SourceDeniedCache || cached.RetryAfter != exact.RetryAfter || cached.Limits[0].ResetAfter != exact.ResetAfter || cached.CacheFor != 0 {
				t.Errorf("the client says %+v, and the node %+v", cached, exact)
			}
			cached.Limits[0].Name = "changed by the caller"
			if d := f.check("k", 1); d.Limits[0].Name != "api" {
				t.Errorf("callers share %+v", d.Limits)
			}
			if !f.check("another", 1).Allowed {
				t.Error("another key is denied")
			}

			time.Sleep(time.Second) // no further call is needed
			synctest.Wait()
			if got := f.counted("api", "k"); got != f.denials.Load() {
				t.Errorf("the node has counted %d of %d denials", got, f.denials.Load())
			}
		})
	}
}

func TestFewDenialsAreNotCached(t *testing.T) {
	t.Parallel()
	withFlooded(t, client.Options{}, hourly(1), func(t *testing.T, f *flooded) {
		for range 100 {
			time.Sleep(time.Second / 19)
			if d := f.check("k", 1); d.Source != limiter.SourceOwner {
				t.Fatalf("%+v", d)
			}
		}
	})
}

func TestFloodGetsItsWholeRate(t *testing.T) {
	t.Parallel()
	withFlooded(t, client.Options{}, []limiter.Limit{limiter.PerMinute(100).WithBurst(1)}, func(t *testing.T, f *flooded) {
		const checks = 6100
		f.check("k", checks)
		testkit.Must(t, f.Close(t.Context()))
		if admitted := checks - f.denials.Load(); admitted != 11 || f.requests.Load() > 100 {
			t.Errorf("%d were admitted in 6.1 s, with %d requests", admitted, f.requests.Load())
		}
		if got := f.counted("api", "k"); got != f.denials.Load() {
			t.Errorf("the node has counted %d of %d denials", got, f.denials.Load())
		}
		if _, err := f.Allow(t.Context(), "api", "k"); err == nil {
			t.Error("a closed client has answered")
		}
	})
}

func TestChangesEndCachedDenials(t *testing.T) {
	t.Parallel()
	ctx := context.Background()
	key := policy.Target{Policy: "api", Key: "k"}
	for name, change := range map[string]func(f *flooded, receipt string){
		"reset":             func(f *flooded, _ string) { testkit.Value(f.Reset(ctx, "api", "k")) },
		"reset of a policy": func(f *flooded, _ string) { testkit.Must(f.t, f.ResetPolicy(ctx, "api")) },
		"adjustment":        func(f *flooded, _ string) { testkit.Value(f.Adjust(ctx, policy.Adjustment{Target: key, Cost: -1})) },
		"refund":            func(f *flooded, receipt string) { testkit.Value(f.Settle(ctx, receipt, 0)) },
		"override": func(f *flooded, _ string) {
			testkit.Value(f.SetOverride(ctx, "api", "k", policy.Override{Unlimited: true}, 0))
		},
		"helper for tests": func(f *flooded, _ string) {
			testkit.Value(f.node.Reset(ctx, "api", "k"))
			f.ResetLocalCounts()
		},
		"reset elsewhere": func(f *flooded, _ string) {
			testkit.Value(f.node.Reset(ctx, "api", "k"))
			time.Sleep(time.Second)
		},
	} {
		t.Run(name, func(t *testing.T) {
			withFlooded(t, client.Options{}, hourly(1), func(t *testing.T, f *flooded) {
				first := testkit.Value(f.Check(ctx, policy.Request{Policy: "api", Key: "k", Receipt: true}))
				f.flood()
				change(f, first.Receipt)
				if d := f.check("k", 1); !d.Allowed {
					t.Errorf("afterwards: %+v", d)
				}
				if got := f.counted("api", "k"); got != 30 {
					t.Errorf("after the next call, the node has counted %d of 30 denials", got)
				}
			})
		})
	}
}

func TestErasedKeyDoesNotReturnInAReport(t *testing.T) {
	t.Parallel()
	withFlooded(t, client.Options{}, hourly(1), func(t *testing.T, f *flooded) {
		f.flood()
		testkit.Value(f.Erase(t.Context(), policy.Target{Policy: "api", Key: "k"}))
		time.Sleep(3 * time.Second)
		if got := f.counted("api", "k"); got != 0 || !f.check("k", 1).Allowed {
			t.Errorf("the key still has %d denials, or is denied", got)
		}
	})
}

func TestManyDeniedKeysDoNotKeepOutAHotOne(t *testing.T) {
	t.Parallel()
	withFlooded(t, client.Options{}, hourly(1), func(t *testing.T, f *flooded) {
		many := make([]policy.Request, 3000)
		for i := range many {
			many[i] = policy.Request{Policy: "api", Key: fmt.Sprint(i / 2)}
		}
		f.CheckAll(t.Context(), many)
		if n := f.DeniedCalls(); n != 1024 {
			t.Errorf("the client remembers %d calls", n)
		}
		if d := f.check("k", 1100); d.Source != limiter.SourceDeniedCache {
			t.Errorf("%+v", d)
		}
		time.Sleep(3 * time.Second)
		if n := f.DeniedCalls(); n != 0 {
			t.Errorf("after the flood, the client remembers %d calls", n)
		}
	})
}

func TestMiddlewareAnswersAFloodByItself(t *testing.T) {
	t.Parallel()
	for policyName, middleware := range map[string]func(*client.Client) func(http.Handler) http.Handler{
		"api": func(c *client.Client) func(http.Handler) http.Handler {
			return httpapi.Middleware(c, httpapi.ByHeader("X-Api-Key"))
		},
		"inline:search": func(c *client.Client) func(http.Handler) http.Handler {
			return httpapi.Limit(c, "1/hour", httpapi.WithName("search"), httpapi.WithKey(httpapi.ByHeader("X-Api-Key")))
		},
	} {
		withFlooded(t, client.Options{}, hourly(1), func(t *testing.T, f *flooded) {
			h := middleware(f.Client)(http.NotFoundHandler())
			get := func(key string) *httptest.ResponseRecorder {
				r := httptest.NewRequest(http.MethodGet, "/search", nil)
				r.Header.Set("X-Api-Key", key)
				w := httptest.NewRecorder()
				h.ServeHTTP(w, r)
				return w
			}
			get("k")
			fromNode := get("k")
			for range 500 {
				if w := get("k"); w.Code != http.StatusTooManyRequests || fmt.Sprint(w.Header(), w.Body) != fmt.Sprint(fromNode.Header(), fromNode.Body) {
					t.Fatalf("%s: %v %s, but the node's denial was %v %s", policyName, w.Header(), w.Body, fromNode.Header(), fromNode.Body)
				}
			}
			if w := get("another"); w.Code != http.StatusNotFound || f.requests.Load() > 30 {
				t.Errorf("%s: another key got %d, after %d requests", policyName, w.Code, f.requests.Load())
			}
			testkit.Must(t, f.Close(t.Context()))
			if got := f.counted(policyName, "header:x-api-key=k"); got != 501 {
				t.Errorf("%s: the node has counted %d of 501 denials", policyName, got)
			}
		})
	}
}
