package httpapi_test

import (
	"context"
	"net/http"
	"net/http/httptest"
	"slices"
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

func hourlyWindow(name string, count int64) limiter.Limit {
	return limiter.Limit{Name: name, Algorithm: limiter.FixedWindow, Count: count, Period: time.Hour, Align: limiter.AlignFirst}
}

// pricedBy allows five calls, and charges 1 or 10 millionths for a token.
func pricedBy(source string) policy.Policy {
	budget := hourlyWindow("budget", 1_000_000)
	budget.Unit = limiter.Money
	budget.UnitName = "usd"
	return policy.Policy{
		Name:   "api",
		Limits: []limiter.Limit{hourlyWindow("calls", 5), budget},
		Prices: policy.Prices{By: source, Default: "small", Sets: []policy.PriceSet{
			{Name: "small", Costs: map[string]policy.Amount{"tokens": 1}},
			{Name: "large", Costs: map[string]policy.Amount{"tokens": 10}},
		}},
	}
}

func estimating(tokens int64) httpapi.Option {
	return httpapi.WithCosts(func(*http.Request) policy.Costs { return policy.Costs{"tokens": tokens} })
}

// usedByAna returns the usage of each limit of the policy api.
func usedByAna(t *testing.T, node *murmurate.Node) (used []int64) {
	t.Helper()
	for _, l := range testkit.Value(node.Peek(t.Context(), "api", "header:x-api-key=ana")).Limits {
		used = append(used, l.Limit-l.Remaining)
	}
	return used
}

func admittedOf(n int, h http.Handler, header ...string) (admitted int) {
	for range n {
		if send(h, append(header, "X-Api-Key", "ana")...).Code == http.StatusOK {
			admitted++
		}
	}
	return admitted
}

func TestNestedMiddlewareChargesOnce(t *testing.T) {
	t.Parallel()
	settles := httpapi.WithReportedCosts()
	large := httpapi.WithAttributes(func(*http.Request, string) string { return "large" })
	free := []httpapi.Option{estimating(0)}
	type layers [][]httpapi.Option
	embeddedAndRemote(t, func(t *testing.T, reach checkerFunc) {
		for _, tt := range []struct {
			why           string
			layers        layers // from the outside in
			during, after int64  // the price of one request; its handler reports 30 tokens
		}{
			{"no costs", layers{free, nil, nil}, 0, 0},
			{"equal costs", layers{{estimating(7)}, {estimating(7)}}, 7, 7},
			{"the route costs more", layers{{estimating(7)}, {estimating(100)}}, 100, 100},
			{"the route costs less", layers{{estimating(100)}, {estimating(7)}}, 100, 100},
			{"only the route knows the model", layers{{estimating(7)}, {estimating(7), large}}, 70, 70},
			{"the route settles", layers{free, {estimating(100), settles}}, 100, 30},
			{"the route settles the outer estimate", layers{{estimating(7)}, {settles}}, 7, 30},
			{"the route settles no estimate", layers{free, {settles}}, 0, 30},
			{"the application settles", layers{{estimating(100), settles}, nil}, 100, 30},
			{"a cost is final if its own middleware does not settle", layers{{settles}, {estimating(100)}}, 100, 130},
			{"both settle", layers{{estimating(100), settles}, {estimating(100), settles}}, 100, 30},
			{"both settle, at the route's prices", layers{{estimating(7), settles}, {estimating(100), large, settles}}, 1000, 300},
			{"two of three settle", layers{free, {settles}, {settles}}, 0, 30},
			{"three estimates", layers{{estimating(5), settles}, {estimating(8)}, {estimating(100), settles}}, 100, 30},
		} {
			node := alone(t, pricedBy("attr:model"))
			checker := reach(node)
			var during []int64
			var h http.Handler = http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
				if during == nil {
					during = usedByAna(t, node)
				}
				_ = httpapi.ReportCosts(r.Context(), policy.Costs{"tokens": 30}) // fails if no layer settles
			})
			for _, options := range slices.Backward(tt.layers) {
				h = httpapi.Middleware(checker, byKey, options...)(h)
			}
			admitted := admittedOf(7, h)
			if remote, ok := checker.(*client.Client); ok {
				testkit.Must(t, remote.Close(context.Background())) // finishes the settlements
			}
			after := usedByAna(t, node)
			if admitted != 5 || !slices.Equal(during, []int64{1, tt.during}) || !slices.Equal(after, []int64{5, 5 * tt.after}) {
				t.Errorf("%s: %d admitted; usage %v in the first handler, and %v at the end", tt.why, admitted, during, after)
			}
		}
	})
}

func TestNestedMiddlewareTakesOneSlot(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		node := alone(t, policy.Policy{Name: "api", Limits: []limiter.Limit{{Algorithm: limiter.Concurrency, Count: 1, Period: time.Minute}}})
		limit := httpapi.Middleware(node, byKey, httpapi.WithConcurrency(time.Hour))
		h := limit(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			time.Sleep(time.Second) // the other request begins to wait
			limit(ok).ServeHTTP(w, r)
		}))
		began := time.Now()
		admitted := make(chan int)
		for range 2 {
			go func() { admitted <- admittedOf(1, h) }()
		}
		if n := <-admitted + <-admitted; n != 2 || time.Since(began) < 2*time.Second || time.Since(began) > 5*time.Second {
			t.Errorf("%d admitted after %v, want both, one after the other", n, time.Since(began))
		}
	})
}

func TestInnerMiddlewareEnforcesTheCorrectedTier(t *testing.T) {
	t.Parallel()
	p := policy.Policy{Name: "api", Limits: []limiter.Limit{hourlyWindow("", 5)}}
	p.Tiers = policy.Tiers{By: "header:X-Plan", Sets: []policy.TierSet{{Name: "pro", Limits: []limiter.Limit{hourlyWindow("", 50)}}}}
	for _, claimed := range []string{"", "pro"} {
		limit := httpapi.Middleware(alone(t, p), byKey)
		h := limit(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			r.Header.Set("X-Plan", "free")
			limit(ok).ServeHTTP(w, r)
		}))
		if n := admittedOf(20, h, "X-Plan", claimed); n != 5 {
			t.Errorf("claiming %q, %d were admitted", claimed, n)
		}
	}
}

func TestEachRequestOfABatchPays(t *testing.T) {
	t.Parallel()
	limit := httpapi.Middleware(alone(t, bucket("api", 5)), byKey)
	served := 0
	item := limit(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { served++ }))
	send(limit(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		for range 20 {
			item.ServeHTTP(httptest.NewRecorder(), r.Clone(r.Context()))
		}
	})))
	if served != 5 {
		t.Errorf("%d were served under a limit of 5", served)
	}
}

func TestNestedMiddlewareChargesEachNode(t *testing.T) {
	t.Parallel()
	regional := alone(t, bucket("api", 5))
	global := alone(t, bucket("api", 5))
	limit := httpapi.Middleware(regional, byKey)
	admittedOf(1, limit(httpapi.Middleware(global, byKey)(limit(ok))))
	if used := append(usedByAna(t, regional), usedByAna(t, global)...); !slices.Equal(used, []int64{1, 1}) {
		t.Errorf("the nodes have counted %v", used)
	}
}
