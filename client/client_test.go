package client_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"reflect"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"

	"github.com/murmurate/murmurate/client"
	"github.com/murmurate/murmurate/httpapi"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

var (
	_ httpapi.Checker = (*client.Client)(nil)
	_ httpapi.Waiter  = (*client.Client)(nil)
)

func TestCheckAllAnswersAsANode(t *testing.T) {
	t.Parallel()
	embedded, _ := startAPI(t)
	_, api := startAPI(t)
	c := connect(t, client.Options{}, serve(t, api))
	rs := []policy.Request{
		{Policy: "apo", Key: "k"}, {Policy: "api"}, {Policy: "api", Key: "\xff"}, {Policy: "api", Key: "k", Cost: -1},
		{Policy: "api", Key: "k", Cost: 101}, {Policy: "api", Key: "k", Tier: "pro"}, {Policy: "api", Key: "k", Costs: &policy.Costs{"x": 1}},
		{Key: "k", Limit: new(limiter.PerMinute(7).WithBurst(3))}, {Key: "k", Limit: &limiter.Limit{}}, {Key: "k", Limit: &hourly(2)[0]}, {},
	}
	for i := range 600 { // more than one batch
		rs = append(rs, policy.Request{Policy: "api", Key: fmt.Sprint("key", i), Cost: int64(i % 50)})
	}
	want := embedded.CheckAll(t.Context(), rs)
	for i, got := range c.CheckAll(t.Context(), rs) {
		summary := func(o policy.Outcome) string {
			d := &o.Decision
			return fmt.Sprint(d.Allowed, d.Policy, d.Limit, d.Remaining, d.Cost, d.RetryAfter, d.DeniedBy())
		}
		if summary(got) != summary(want[i]) || !reflect.DeepEqual(got.Err, want[i].Err) {
			t.Errorf("%+v: got %s, %v; want %s, %v", rs[i], summary(got), got.Err, summary(want[i]), want[i].Err)
		}
	}
}

func TestInlineLimitsAreRestricted(t *testing.T) {
	t.Parallel()
	node, api := startAPI(t)
	limit := hourly(100)[0]
	limit.Name = "api"
	if d, err := connect(t, client.Options{}, serve(t, api)).Take(t.Context(), "k", limit); err != nil || d.Remaining != 99 || used(t, node, "api", "k") != 0 {
		t.Errorf("an inline limit must not spend a policy's counter: %+v, %v", d, err)
	}
	off := httpapi.New(httpapi.Options{Node: node, NoInlineLimits: true}).Handler()
	if _, err := connect(t, client.Options{}, serve(t, off)).Take(t.Context(), "k", limit); !errors.Is(err, policy.ErrInput) {
		t.Errorf("with inline limits disabled: %v", err)
	}
}

func TestConcurrentCallersGetTheirOwnAnswers(t *testing.T) {
	t.Parallel()
	_, api := startAPI(t)
	tr := &traffic{next: api}
	c := connect(t, client.Options{}, serve(t, tr))
	const callers, rounds = 128, 10
	var all sync.WaitGroup
	for i := range callers {
		all.Go(func() {
			for round := range int64(rounds) {
				ctx, cancel := context.WithCancel(t.Context())
				switch i % 4 {
				case 0:
					go cancel()
					_, _ = c.Allow(ctx, "api", "cancelled")
				case 1:
					if _, err := c.Allow(ctx, "nope", "k"); !errors.Is(err, policy.ErrUnknownPolicy) {
						t.Errorf("an unknown policy: %v", err)
					}
				default:
					cost := int64(1 + i%7)
					if d, err := c.AllowN(ctx, "api", fmt.Sprint(i), cost); err != nil || d.Remaining != 100-cost*(round+1) {
						t.Errorf("caller %d, round %d: %d remain, %v", i, round, d.Remaining, err)
					}
				}
				cancel()
			}
		})
	}
	all.Wait()
	if n := tr.batches.Load(); n > callers*rounds/2 {
		t.Errorf("%d calls took %d requests", callers*rounds, n)
	}
}

func TestCallerThatLeavesIsDeniedAndHoldsNoSlot(t *testing.T) {
	t.Parallel()
	node, api := startAPI(t, policy.Policy{Name: "jobs", Limits: slots(1, time.Hour)})
	ctx, cancel := context.WithCancel(t.Context())
	left := make(chan struct{})
	var batches atomic.Int64
	c := connect(t, client.Options{FailureMode: client.FailOpen}, serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		cancel()
		<-left
		api.ServeHTTP(w, r)
		batches.Add(1)
	})))
	lease, d, err := c.Acquire(ctx, policy.Request{Policy: "jobs", Key: "k"})
	close(left)
	if lease != nil || d.Allowed || !errors.Is(err, context.Canceled) {
		t.Errorf("lease %v, allowed %v, %v", lease, d.Allowed, err)
	}
	testkit.Eventually(t, "the slot is released", func() bool { return batches.Load() == 2 && used(t, node, "jobs", "k") == 0 })
}

// The test runs on virtual time, because a stall of the machine would rightly let a lease lapse.
func TestLeases(t *testing.T) {
	t.Parallel()
	synctest.Test(t, testLeases)
}

func testLeases(t *testing.T) {
	const ttl = 1500 * time.Millisecond
	node, api := startAPI(t, policy.Policy{Name: "jobs", Limits: slots(1, ttl)}, policy.Policy{Name: "api", Limits: hourly(1)})
	var down atomic.Bool
	c := connectInMemory(t, client.Options{Token: checkToken}, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if down.Load() && r.URL.Path == batchPath {
			panic(http.ErrAbortHandler)
		}
		api.ServeHTTP(w, r)
	}))
	if _, _, err := c.Acquire(t.Context(), policy.Request{Policy: "api", Key: "k"}); !errors.Is(err, policy.ErrInput) {
		t.Errorf("without a concurrency limit: %v", err)
	}
	job := policy.Request{Policy: "jobs", Key: "k"}
	first, _, err := c.Acquire(t.Context(), job)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), ttl+ttl/4)
	defer cancel()
	if second, _, err := c.WaitAcquire(ctx, job); second != nil || !errors.Is(err, context.DeadlineExceeded) || first.Err() != nil {
		t.Fatalf("the first lease was not renewed: %v, %v", err, first.Err())
	}
	if err := first.Release(ctx); err != nil || !errors.Is(first.Err(), policy.ErrReleased) || used(t, node, "jobs", "k") != 0 {
		t.Errorf("Release: %v, %v", err, first.Err())
	}
	lost, _, err := c.WaitAcquire(t.Context(), job)
	if err != nil {
		t.Fatal(err)
	}
	down.Store(true)
	<-lost.Done()
	if !errors.Is(lost.Err(), policy.ErrLapsed) {
		t.Errorf("without renewals: %v", lost.Err())
	}
	empty, d, err := c.Acquire(t.Context(), job)
	if empty == nil || d.Source != limiter.SourceFailOpen || !errors.Is(err, client.ErrUnavailable) {
		t.Fatalf("during an outage: source %v, %v", d.Source, err)
	}
	if err := c.Close(t.Context()); err != nil || !errors.Is(empty.Err(), client.ErrClosed) {
		t.Errorf("Close: %v, %v", err, empty.Err())
	}
}

func TestWaitAndTransport(t *testing.T) {
	t.Parallel()
	node, api := startAPI(t,
		policy.Policy{Name: "fast", Limits: []limiter.Limit{{Algorithm: limiter.TokenBucket, Count: 1, Period: 20 * time.Millisecond}}, Cooldown: policy.Cooldown{For: time.Hour}},
		policy.Policy{Name: "slow", Limits: hourly(1)})
	c := connect(t, client.Options{}, serve(t, api))
	upstream := httptest.NewServer(http.NotFoundHandler())
	defer upstream.Close()
	get := func(policyName string) error {
		r, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, upstream.URL, nil)
		response, err := (&httpapi.Transport{Node: c, Policy: policyName, Base: upstream.Client().Transport}).RoundTrip(r)
		if err == nil {
			_, _ = io.Copy(io.Discard, response.Body)
			_ = response.Body.Close()
		}
		return err
	}
	began := time.Now()
	if err := errors.Join(get("fast"), get("fast"), get("fast"), get("slow")); err != nil || time.Since(began) < 40*time.Millisecond {
		t.Errorf("four calls took %v: %v", time.Since(began), err)
	}
	if _, held := errors.AsType[*httpapi.HeldError](get("slow")); !held || used(t, node, "slow", strings.TrimPrefix(upstream.URL, "http://")) != 1 {
		t.Error("a call that would wait for an hour was not held")
	}
	if _, err := c.WaitN(t.Context(), "slow", "k", 2); !errors.Is(err, client.ErrNever) {
		t.Errorf("a cost above the limit: %v", err)
	}
	if err := get("none"); !errors.Is(err, policy.ErrUnknownPolicy) {
		t.Errorf("an unknown policy: %v", err)
	}
}

func TestCloseFinishesSettlements(t *testing.T) {
	t.Parallel()
	node, api := startAPI(t)
	var held atomic.Bool
	proceed := make(chan struct{})
	c := connect(t, client.Options{}, serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if held.Load() {
			<-proceed
		}
		api.ServeHTTP(w, r)
	})))
	if _, err := c.Settle(t.Context(), "forged", 1); !errors.Is(err, policy.ErrInput) {
		t.Errorf("a forged receipt: %v", err)
	}
	d, _ := c.Check(t.Context(), policy.Request{Policy: "api", Key: "k", Receipt: true})
	held.Store(true)
	c.SettleSoon(d.Receipt, 7)
	time.AfterFunc(10*time.Millisecond, func() { close(proceed) })
	if err := c.Close(t.Context()); err != nil || used(t, node, "api", "k") != 7 {
		t.Errorf("after Close %d units are used: %v", used(t, node, "api", "k"), err)
	}
	if d, err := c.Allow(t.Context(), "api", "k"); !errors.Is(err, client.ErrClosed) || d.Source != limiter.SourceFailOpen {
		t.Errorf("a check after Close: source %v, %v", d.Source, err)
	}
}

func TestAdministration(t *testing.T) {
	t.Parallel()
	node, api := startAPI(t)
	ctx := t.Context()
	address := serve(t, api)
	c := connect(t, client.Options{Token: adminToken}, address)
	const key = "a/b?c"
	set, err := c.SetOverride(ctx, "api", key, policy.Override{Limits: hourly(5)}, 90*time.Minute)
	want, _, _ := node.Override("api", key)
	if err != nil || set.Subject != want.Subject || set.Node != "n1" || set.Expires < time.Hour || set.Override.Limits[0].Count != 5 {
		t.Fatalf("SetOverride: %+v, %v", set, err)
	}
	if all, err := c.Overrides(ctx); err != nil || len(all) != 1 || all[0].Subject != want.Subject {
		t.Errorf("Overrides: %+v, %v", all, err)
	}
	_, _ = c.AllowN(ctx, "api", key, 5)
	if d, err := c.Reset(ctx, "api", key); err != nil || d.Remaining != 5 {
		t.Errorf("Reset: %d remain, %v", d.Remaining, err)
	}
	for _, want := range []bool{true, false} {
		_, found, err := c.Override(ctx, "api", key)
		removed, err2 := c.RemoveOverride(ctx, "api", key)
		if found != want || removed != want || err != nil || err2 != nil {
			t.Errorf("found %v and removed %v, want %v: %v, %v", found, removed, want, err, err2)
		}
	}
	_, _ = c.Allow(ctx, "api", "k")
	if err := c.ResetPolicy(ctx, "api"); err != nil || used(t, node, "api", "k") != 0 {
		t.Errorf("ResetPolicy: %v", err)
	}
	if _, _, err := c.Override(ctx, "nope", key); !errors.Is(err, policy.ErrUnknownPolicy) {
		t.Errorf("an unknown policy: %v", err)
	}
	_, err = connect(t, client.Options{}, address).Reset(ctx, "api", key)
	if status, ok := errors.AsType[*client.StatusError](err); !ok || status.Status != http.StatusForbidden {
		t.Errorf("with a check token: %v", err)
	}
}
