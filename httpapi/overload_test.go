package httpapi_test

import (
	"context"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/httpapi"
	"github.com/murmurate/murmurate/httpapi/wire"
	"github.com/murmurate/murmurate/internal/overload"
	"github.com/murmurate/murmurate/internal/testkit/testnode"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// overloadedNode has the policies "api" and "jobs", whose checks give up in its queue until end is called.
func overloadedNode(t *testing.T) (node *murmurate.Node, end func()) {
	node = testnode.WithPolicies(t,
		policy.Policy{
			Name: "api", Match: policy.Match{Path: "/a"}, OnCut: policy.Conserve,
			Limits: []limiter.Limit{{Algorithm: limiter.FixedWindow, Count: 5, Period: time.Hour}},
		},
		policy.Policy{
			Name: "jobs", Match: policy.Match{Path: "/jobs"},
			Limits: []limiter.Limit{{Algorithm: limiter.Concurrency, Count: 5, Period: time.Hour}},
		})
	return node, testnode.Overload(t, node)
}

func TestOverloadIsAnsweredBeforeTheCallerGivesUp(t *testing.T) {
	const (
		check  = `{"policy":"api","key":"k"}`
		checks = `{"checks":[` + check + `]}`
		admit  = `{"request":{"method":"GET","path":"/a","peer":"192.0.2.1"}}`
		half   = 500 * time.Millisecond
	)
	synctest.Test(t, func(t *testing.T) {
		node, _ := overloadedNode(t)
		mux := http.NewServeMux()
		mux.Handle("/", httpapi.New(httpapi.Options{Node: node}).Handler())
		mux.Handle("/a", httpapi.Middleware(node, httpapi.ByHost())(http.NotFoundHandler()))
		for _, c := range []struct {
			path, body string
			headers    []string
			wait       time.Duration
			inBody     string // if the status is 200
		}{
			{"/v1/check", check, nil, half, ""},
			{"/v1/check", check, []string{wire.TimeoutHeader, "100"}, 50 * time.Millisecond, ""},
			{"/v1/check", check, []string{wire.TimeoutHeader, "60000"}, overload.MaxWait, ""},
			{"/v1/check", check, []string{wire.TimeoutHeader, "-1"}, half, ""},
			{"/v1/acquire", `{"policy":"jobs","key":"k"}`, nil, half, ""},
			{"/v1/admit", admit, nil, half, `"status":503`},
			{"/v1/admit/batch", `{"admissions":[` + admit + `]}`, nil, half, `"Retry-After"`},
			{"/v1/check/batch", checks, nil, overload.MaxWait, "overloaded"},
			{"/v1/check/batch", checks, []string{wire.TimeoutHeader, "1000"}, half, "overloaded"},
			{"/v1/check/batch", checks, []string{"Connection", "keep-alive"}, overload.MaxWait, "overloaded"},
			{"/gateway/timeout=1s", "", []string{"X-Forwarded-Uri", "/a"}, 425 * time.Millisecond, ""},
			{"/a", "", nil, overload.MaxWait, ""},
		} {
			began := time.Now()
			w := httpapi.Serve(mux, http.MethodPost, c.path, c.body, c.headers...)
			refused := w.Code == http.StatusServiceUnavailable && w.Header().Get("Retry-After") != ""
			if c.inBody != "" {
				refused = w.Code == http.StatusOK && strings.Contains(w.Body.String(), c.inBody)
			}
			if took := time.Since(began); !refused || took != c.wait {
				t.Errorf("%s %v: after %v, want %v: %d %s", c.path, c.headers, took, c.wait, w.Code, w.Body)
			}
		}
	})
}

func TestWaitsOutlastOverload(t *testing.T) {
	for name, wait := range map[string]func(context.Context, *murmurate.Node) (policy.Decision, error){
		"Wait": func(ctx context.Context, n *murmurate.Node) (policy.Decision, error) { return n.Wait(ctx, "api", "k") },
		"WaitAcquire": func(ctx context.Context, n *murmurate.Node) (policy.Decision, error) {
			_, d, err := n.WaitAcquire(ctx, policy.Request{Policy: "jobs", Key: "k"})
			return d, err
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			node, end := overloadedNode(t)
			ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
			defer cancel()
			began := time.Now()
			if d, err := wait(ctx, node); d.Allowed || err == nil || time.Since(began) != 3*time.Second {
				t.Errorf("%s with a deadline: after %v: %+v, %v", name, time.Since(began), d, err)
			}
			if n := node.Status().RefusedChecks; n != 2 {
				t.Errorf("%s made %d attempts, want 2", name, n)
			}

			time.AfterFunc(10*time.Second, end)
			if d, err := wait(t.Context(), node); err != nil || d.Source != limiter.SourceOwner || d.Remaining != 4 {
				t.Errorf("%s: %+v, %v", name, d, err)
			}
		})
	}
}
