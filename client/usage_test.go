package client_test

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/client"
	"github.com/murmurate/murmurate/httpapi"
	"github.com/murmurate/murmurate/policy"
)

// usageReader is what a node and a client have in common.
type usageReader interface {
	httpapi.Checker
	Usage(ctx context.Context, policyName, key string) (policy.Decision, error)
}

// nodeAndClient runs test with a node, and with a client of another.
func nodeAndClient(t *testing.T, test func(*testing.T, usageReader), policies ...policy.Policy) {
	t.Helper()
	node, _ := startAPI(t, policies...)
	_, api := startAPI(t, policies...)
	for name, limiter := range map[string]usageReader{"node": node, "client": connect(t, client.Options{}, serve(t, api))} {
		t.Run(name, func(t *testing.T) { test(t, limiter) })
	}
}

func requestWith(path string, headers ...string) *http.Request {
	r := httptest.NewRequest(http.MethodGet, path, nil)
	for i := 0; i < len(headers); i += 2 {
		r.Header.Add(headers[i], headers[i+1])
	}
	return r
}

func through(l usageReader, key httpapi.Key, r *http.Request) *httptest.ResponseRecorder {
	w := httptest.NewRecorder()
	httpapi.Middleware(l, key)(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})).ServeHTTP(w, r)
	return w
}

func TestUsageReadsTheCountersOfRequests(t *testing.T) {
	t.Parallel()
	nodeAndClient(t, func(t *testing.T, l usageReader) {
		key := httpapi.ByHeader("X-User")
		pro := []string{"X-Api-Key", "k1", "X-Plan", "pro", "X-User", "ana"}
		for range 3 {
			through(l, key, requestWith("/api", pro...))
		}
		for why, c := range map[string]struct {
			read func() (policy.Decision, error)
			left int64
		}{
			"the value":    {func() (policy.Decision, error) { return l.Usage(t.Context(), "api", "k1") }, 7},
			"the full key": {func() (policy.Decision, error) { return l.Usage(t.Context(), "api", "header:x-api-key=k1") }, 7},
			"another key":  {func() (policy.Decision, error) { return l.Usage(t.Context(), "api", "k2") }, 10},
			"a request's tier": {func() (policy.Decision, error) {
				return httpapi.Usage(l, requestWith("/usage", pro...), key, httpapi.WithPolicy("api"))
			}, 47},
			"the middleware's key": {func() (policy.Decision, error) { return httpapi.Usage(l, requestWith("/usage", pro...), key) }, 97},
		} {
			for range 2 { // the first has charged nothing
				if d, err := c.read(); err != nil || d.Remaining != c.left {
					t.Errorf("%s: %d left, %v; want %d", why, d.Remaining, err, c.left)
				}
			}
		}
		if _, err := l.Usage(t.Context(), "absent", "k1"); !errors.Is(err, policy.ErrUnknownPolicy) {
			t.Errorf("an unknown policy: %v", err)
		}
		if _, err := httpapi.Usage(l, requestWith("/"), httpapi.Key{}); !errors.Is(err, policy.ErrInput) {
			t.Errorf("the zero Key: %v", err)
		}
	}, policy.Policy{Name: "keyless", Limits: hourly(100)}, policy.Policy{
		Name: "api", Match: at("/api"), Key: []string{"header:X-Api-Key"}, Limits: hourly(10),
		Tiers: policy.Tiers{By: "header:X-Plan", Sets: []policy.TierSet{{Name: "pro", Limits: hourly(50)}}},
	})
}

func TestUsageAsAClientsFirstCall(t *testing.T) {
	t.Parallel()
	node, api := startAPI(t, policy.Policy{Name: "api", Key: []string{"header:X-Api-Key"}, Limits: hourly(10)})
	through(node, httpapi.ByHost(), requestWith("/", "X-Api-Key", "k1"))
	if d, err := connect(t, client.Options{}, serve(t, api)).Usage(t.Context(), "api", "k1"); err != nil || d.Remaining != 9 {
		t.Errorf("%d left, %v; want 9", d.Remaining, err)
	}
}

func TestRequireKeyCoversTheKeyOfTheMiddleware(t *testing.T) {
	t.Parallel()
	nodeAndClient(t, func(t *testing.T, l usageReader) {
		key := httpapi.Join(httpapi.ByMethod(), httpapi.ByHeader("X-User"))
		for _, r := range []*http.Request{requestWith("/"), requestWith("/", "X-User", "ana", "X-User", "bob")} {
			if w := through(l, key, r); w.Code != http.StatusBadRequest || !strings.Contains(w.Body.String(), "one value for header:x-user") {
				t.Errorf("%v: %d %s", r.Header, w.Code, w.Body)
			}
			if _, err := httpapi.Usage(l, r, key); !errors.Is(err, policy.ErrMissingKey) || !errors.Is(err, policy.ErrInput) {
				t.Errorf("%v: %v", r.Header, err)
			}
		}
		plain := httpapi.ByFunc(func(*http.Request) string { return "a&host" })
		for _, key := range []httpapi.Key{key, plain} {
			if w := through(l, key, requestWith("/", "X-User", "ana")); w.Code != http.StatusOK {
				t.Errorf("with the key: %d %s", w.Code, w.Body)
			}
		}
	}, policy.Policy{Name: "api", RequireKey: true, Limits: hourly(10)})
}
