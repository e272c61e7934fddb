package integration

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/httpapi"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// admittedOf sends requests with the given header through a middleware, and counts those admitted.
func admittedOf(t *testing.T, n *murmurate.Node, requests int, header, value string) (admitted int) {
	t.Helper()
	limited := httpapi.Middleware(n, httpapi.ByHeader("Authorization"), httpapi.WithAttributes(func(r *http.Request, _ string) string {
		return r.Header.Get("Plan") // stands for the application's database
	}))(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { admitted++ }))
	for range requests {
		r := httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/", nil)
		r.Header.Set(header, value)
		limited.ServeHTTP(httptest.NewRecorder(), r)
	}
	return admitted
}

// The first release stored quotas and blocks under the credentials as they were sent.
func TestQuotasAndBlocksOfFormerSpellings(t *testing.T) {
	t.Parallel()
	for _, key := range [][]string{{"header:Authorization"}, nil} {
		plan := monthly
		plan.Key = key
		run := runs(t, plan)
		run(func(n *murmurate.Node) {
			if _, err := n.AllowN(t.Context(), "plan", "header:authorization=bearer old", 7); err != nil {
				t.Fatal(err)
			}
			blocked, _ := n.Fingerprint("plan", "header:authorization=bearer bad")
			if _, err := n.SetOverride("plan", blocked, policy.Override{Blocked: true}, 0); err != nil {
				t.Fatal(err)
			}
		})
		run(func(n *murmurate.Node) {
			for _, step := range []struct {
				credentials        string
				requests, admitted int
			}{
				{"bearer old", 10, 3}, {"bearer bad", 1, 0},
				{"bearer new", 4, 4}, {"BEARER  new", 4, 4}, {"Bearer new", 4, 2}, {"bearer new", 1, 0},
			} {
				if got := admittedOf(t, n, step.requests, "Authorization", step.credentials); got != step.admitted {
					t.Errorf("key %v, %+v: %d admitted", key, step, got)
				}
			}
		})
	}
}

func TestChangedCountKeepsWhatWasSpent(t *testing.T) {
	t.Parallel()
	for _, algorithm := range []limiter.Algorithm{limiter.Quota, limiter.TokenBucket, limiter.SlidingWindow, limiter.SlidingLog, limiter.FixedWindow} {
		limit := limiter.Limit{Algorithm: algorithm, Count: 2, Period: 300 * 24 * time.Hour, Durable: algorithm == limiter.Quota}
		run := runs(t, policy.Policy{Name: "plan", Limits: []limiter.Limit{limit}, Counts: []policy.CountFrom{{From: "attr:plan", Max: 12}}})
		run(func(n *murmurate.Node) {
			for _, step := range []struct {
				plan     string
				admitted int
			}{{"", 2}, {"5", 3}, {"3", 0}, {"0", 0}, {"6", 1}, {"999", 6}} {
				if got := admittedOf(t, n, 15, "Plan", step.plan); got != step.admitted {
					t.Errorf("%v, %+v: %d admitted", algorithm, step, got)
				}
			}
			if c, err := n.PeekTarget(t.Context(), policy.Target{Policy: "plan", Key: "k"}); err != nil || !strings.Contains(c.Hint, "give the count of limit plan") {
				t.Errorf("a peek by key: %q (%v)", c.Hint, err)
			}
		})
	}
}
