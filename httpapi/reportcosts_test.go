package httpapi_test

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"

	"github.com/murmurate/murmurate/httpapi"
	"github.com/murmurate/murmurate/policy"
)

func TestReportedCostsAreSettled(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		name   string
		handle func(ctx context.Context, leave func()) // nil: the client leaves before the check
		used   int64
	}{
		{"no report", func(context.Context, func()) {}, 10},
		{"running totals", func(ctx context.Context, _ func()) {
			httpapi.ReportCosts(ctx, policy.Costs{"requests": 3})
			httpapi.ReportCosts(ctx, policy.Costs{"requests": 7})
			httpapi.ReportCosts(ctx, nil)
		}, 7},
		{"panic", func(ctx context.Context, _ func()) { httpapi.ReportCost(ctx, 4); panic(http.ErrAbortHandler) }, 4},
		{"report after an abort", func(ctx context.Context, leave func()) { leave(); httpapi.ReportCost(ctx, 30) }, 30},
		{"abort before the handler", nil, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			node := alone(t, bucket("inner", 100), bucket("outer", 100))
			ctx, leave := context.WithCancel(t.Context())
			defer leave()
			if test.handle == nil {
				leave()
			}
			var h http.Handler = http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { test.handle(r.Context(), leave) })
			for _, name := range node.Policies().Names() {
				h = httpapi.Middleware(node, httpapi.ByFunc(func(*http.Request) string { return "k" }), httpapi.WithPolicy(name),
					httpapi.WithReportedCosts(), httpapi.WithCost(func(*http.Request) int64 { return 10 }))(h)
			}
			func() {
				defer func() { _ = recover() }()
				h.ServeHTTP(httptest.NewRecorder(), httptest.NewRequestWithContext(ctx, http.MethodGet, "/", nil))
			}()
			for _, name := range node.Policies().Names() {
				if d, err := node.Peek(t.Context(), name, "k"); err != nil || 100-d.Remaining != test.used {
					t.Errorf("%s: %s has used %d, %v; want %d", test.name, name, 100-d.Remaining, err, test.used)
				}
			}
		})
	}
}

func TestLostReportsAreErrors(t *testing.T) {
	t.Parallel()
	node := alone(t, bucket("api", 100))
	for name, option := range map[string]httpapi.Option{"without the option": nil, "too late": httpapi.WithReportedCosts()} {
		var served *http.Request
		h := httpapi.Middleware(node, byKey, option)(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { served = r }))
		httpapi.Serve(h, http.MethodGet, "/", "")
		if httpapi.ReportCost(served.Context(), 1) == nil {
			t.Errorf("%s: no error", name)
		}
	}
	if err := httpapi.ReportCost(t.Context(), -1); !errors.Is(err, policy.ErrInput) {
		t.Errorf("a negative cost: %v", err)
	}
	if err := httpapi.ReportCost(t.Context(), 1); err != nil {
		t.Errorf("an unchecked request: %v", err)
	}
}
