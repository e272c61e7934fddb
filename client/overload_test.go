package client_test

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/murmurate/murmurate/client"
	"github.com/murmurate/murmurate/httpapi"
	"github.com/murmurate/murmurate/httpapi/wire"
	"github.com/murmurate/murmurate/internal/budget"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/internal/testkit/testnode"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

func TestOverloadedNodeIsNoOutage(t *testing.T) {
	t.Parallel()
	node, api := startAPI(t, policy.Policy{Name: "api", Limits: hourly(100), OnCut: policy.Conserve})
	address := &flaky{api: api}
	c := connect(t, client.Options{Timeout: client.DefaultTimeout, FailureMode: client.FailOpen}, serve(t, address))
	end := testnode.Overload(t, node)

	d, err := c.Allow(t.Context(), "api", "k")
	if d.Allowed || !errors.Is(err, policy.ErrOverloaded) || errors.Is(err, client.ErrUnavailable) || address.batches.Load() != 1 {
		t.Fatalf("after %d requests: %+v, %v", address.batches.Load(), d, err)
	}

	limited := httpapi.Middleware(c, httpapi.ByHost(), httpapi.WithPolicy("api"))(http.NotFoundHandler())
	var callers sync.WaitGroup
	var unexpected atomic.Int32
	for range 3000 {
		callers.Go(func() {
			w := httptest.NewRecorder()
			limited.ServeHTTP(w, requestWith("/"))
			if w.Code != http.StatusServiceUnavailable || w.Header().Get("Retry-After") == "" {
				unexpected.Add(1)
			}
		})
	}
	callers.Wait()
	if n := unexpected.Load(); n > 0 {
		t.Errorf("%d requests got no 503 with Retry-After", n)
	}

	end()
	if _, err := c.Wait(t.Context(), "api", "k"); err != nil || used(t, node, "api", "k") != 1 {
		t.Errorf("afterwards: %d used, %v", used(t, node, "api", "k"), err)
	}
}

// The test is not parallel, because the floods of other tests leave the process short of CPU. A timeout then denies too.
func TestTimeoutDeniesOnlyInAFlood(t *testing.T) {
	_, api := startAPI(t, policy.Policy{Name: "api", Limits: hourly(100)}, policy.Policy{Name: "open", Limits: hourly(100), OnUnreachable: policy.Allow})
	proceed := make(chan struct{})
	c := connect(t, client.Options{}, serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == batchPath {
			<-proceed
		}
		api.ServeHTTP(w, r)
	})))
	var callers sync.WaitGroup
	defer callers.Wait()
	defer close(proceed)
	timeOut := func(name string) (policy.Decision, error) {
		testkit.Must(t, c.Ping(t.Context()))
		ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
		defer cancel()
		return c.Allow(ctx, name, "k")
	}

	if d, err := timeOut("api"); d.Source != limiter.SourceFailOpen || errors.Is(err, policy.ErrOverloaded) {
		t.Errorf("without a flood: %+v, %v", d, err)
	}
	for range 2000 {
		callers.Go(func() { _, _ = c.Allow(t.Context(), "api", "k") })
	}
	testkit.Eventually(t, "a timeout denies", func() bool {
		d, err := timeOut("api")
		return !d.Allowed && errors.Is(err, policy.ErrOverloaded)
	})
	if d, err := timeOut("open"); d.Source != limiter.SourceFailOpen {
		t.Errorf("with on_unreachable: allow: %+v, %v", d, err)
	}
}

func TestAFloodEndsWhenAllNodesAreGone(t *testing.T) {
	t.Parallel()
	node, api := startAPI(t, policy.Policy{Name: "api", Limits: hourly(100), OnCut: policy.Conserve})
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		// The node then refuses at once. A real deadline could pass before its refusal arrives.
		r.Header.Set(wire.TimeoutHeader, "10")
		api.ServeHTTP(w, r)
	}))
	defer server.Close()
	c := connect(t, client.Options{FailureMode: client.FailOpen}, server.URL)
	defer testnode.Overload(t, node)()
	if _, err := c.Allow(t.Context(), "api", "k"); !errors.Is(err, policy.ErrOverloaded) {
		t.Fatalf("in the flood: %v", err)
	}

	server.Close()
	testkit.Eventually(t, "the failure mode admits", func() bool {
		d, _ := c.Allow(t.Context(), "api", "k")
		return d.Allowed
	})
}

func TestARefusedRepeatMayHaveBeenCharged(t *testing.T) {
	t.Parallel()
	node, api := startAPI(t, policy.Policy{Name: "api", Limits: hourly(100), OnCut: policy.Conserve})
	var batches atomic.Int32
	losesFirst := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == batchPath && batches.Add(1) == 1 {
			panic(http.ErrAbortHandler)
		}
		api.ServeHTTP(w, r)
	})
	c := connect(t, client.Options{Timeout: 3 * time.Second, RetryChecks: true}, serve(t, losesFirst), serve(t, losesFirst))
	defer testnode.Overload(t, node)()
	if _, err := c.Allow(t.Context(), "api", "k"); !errors.Is(err, policy.ErrOverloaded) || !errors.Is(err, policy.ErrMaybeApplied) {
		t.Errorf("got %v, want a refusal that leaves the first attempt in doubt", err)
	}
}

func TestNodeWithoutMemoryIsNoOutage(t *testing.T) {
	t.Parallel()
	c := connect(t, client.Options{}, serve(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/problem+json")
		w.WriteHeader(http.StatusServiceUnavailable)
		_, _ = io.WriteString(w, `{"detail":"`+budget.ErrFull.Error()+`"}`)
	})))
	if d, err := c.Allow(t.Context(), "api", "k"); d.Allowed || !errors.Is(err, policy.ErrOverloaded) {
		t.Errorf("%+v, %v", d, err)
	}
}
