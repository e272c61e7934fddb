package murmurate_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/client"
	"github.com/murmurate/murmurate/httpapi"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/internal/testkit/testnode"
	"github.com/murmurate/murmurate/policy"
)

// wrapped is what an application puts around a node or a client, for example to trace its calls.
type wrapped struct{ httpapi.LimiterNode }

func TestLimiterResetsOnlyItsOwnCounters(t *testing.T) {
	t.Parallel()
	onNodeAndClient(t, func(t *testing.T, limits httpapi.LimiterNode, _ *murmurate.Node) {
		for key, limits := range map[string]httpapi.LimiterNode{"direct": limits, "wrapped": wrapped{limits}} {
			minute := httpapi.NewLimiter(limits, "otp", "2/min")
			day := httpapi.NewLimiter(limits, "otp", "3/day")
			bucket := httpapi.NewLimiter(limits, "otp", "2/min", httpapi.WithBurst(4))
			wantAdmitted(t, minute, key, 2)
			wantAdmitted(t, day, key, 3)
			wantAdmitted(t, bucket, key, 4)

			testkit.Must(t, minute.Reset(t.Context(), key))
			wantAdmitted(t, minute, key, 2)
			wantAdmitted(t, day, key, 0)
			wantAdmitted(t, bucket, key, 0)
		}
	})
}

func TestLimiterDoesNotWaitBehindAnotherPeriod(t *testing.T) {
	t.Parallel()
	onNodeAndClient(t, func(t *testing.T, limits httpapi.LimiterNode, node *murmurate.Node) {
		day := httpapi.NewLimiter(limits, "otp", "1/day")
		testkit.Value(day.Allow(t.Context(), "ana"))
		waiting, stop := context.WithCancel(t.Context())
		stopped := make(chan error)
		go func() {
			_, err := day.Wait(waiting, "ana")
			stopped <- err
		}()
		testkit.Eventually(t, "the denial of the waiting call", func() bool { return node.InlineDecisions()["otp"]["denied"] > 0 })

		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		if _, err := httpapi.NewLimiter(limits, "otp", "2/min").Wait(ctx, "ana"); err != nil {
			t.Errorf("a limiter that has room: %v", err)
		}
		stop()
		if err := <-stopped; !errors.Is(err, context.Canceled) {
			t.Errorf("a limiter that has none: %v", err)
		}
	})
}

func TestLimiterResetsTheCountersOfAClient(t *testing.T) {
	t.Parallel()
	var isDown atomic.Bool
	api := apiOf(testnode.Start(t, murmurate.Options{}))
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if isDown.Load() {
			panic(http.ErrAbortHandler)
		}
		api.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	limiterWith := func(token, rate string) *murmurate.Limiter {
		c := testkit.Value(client.New(client.Options{Addresses: []string{server.URL}, Token: token, FailureMode: client.FailLocal}))
		t.Cleanup(func() { _ = c.Close(context.Background()) })
		return httpapi.NewLimiter(c, "otp", rate)
	}
	wantLocally := func(l *murmurate.Limiter, want int) {
		t.Helper()
		for i := range want + 1 {
			if d, err := l.Allow(t.Context(), "ana"); d.Allowed != (i < want) || err == nil {
				t.Errorf("call %d of %d: %+v, %v", i+1, want, d.Result, err)
			}
		}
	}

	l := limiterWith(adminToken, "2/h")
	wantAdmitted(t, l, "ana", 2)
	testkit.Must(t, l.Reset(t.Context(), "ana"))
	isDown.Store(true)
	wantLocally(l, 2)
	if err := l.Reset(t.Context(), "ana"); !errors.Is(err, client.ErrUnavailable) {
		t.Errorf("a reset without a node: %v", err)
	}
	wantLocally(l, 2)

	isDown.Store(false)
	stranger := limiterWith("the-token-of-a-stranger", "2/day")
	wantAdmitted(t, stranger, "ana", 2)
	if err := stranger.Reset(t.Context(), "ana"); err == nil {
		t.Error("a reset needs no admin token")
	}
	isDown.Store(true)
	wantLocally(stranger, 0)
}

// Random calls of limiters with one name get the same answers from a node and through a client.
func TestLimiterOfAClientAnswersAsOnANode(t *testing.T) {
	t.Parallel()
	limitersOn := func(limits httpapi.LimiterNode) []*murmurate.Limiter {
		return []*murmurate.Limiter{
			httpapi.NewLimiter(limits, "otp", "2/h"),
			httpapi.NewLimiter(limits, "otp", "4/h"),
			httpapi.NewLimiter(limits, "otp", "3/day"),
			httpapi.NewLimiter(limits, "otp", "2/h;5/day"),
			httpapi.NewLimiter(limits, "otp", "2/h", httpapi.WithBurst(3)),
			httpapi.NewLimiter(limits, "otp", "0/2h"),
		}
	}
	direct := limitersOn(testnode.Start(t, murmurate.Options{}))
	remote := limitersOn(clientOf(t, apiOf(testnode.Start(t, murmurate.Options{}))))
	keys := []string{"ana", "", "10.0.0.1"}
	methods := []string{"AllowN", "AllowN", "WaitN", "Peek", "Reset"}

	random := rand.New(rand.NewPCG(1, 2))
	for step := range testkit.Pick(t, 400, 4000) {
		i := random.IntN(len(direct))
		method := methods[random.IntN(len(methods))]
		key := keys[random.IntN(len(keys))]
		units := random.Int64N(5) - 1
		want := outcomeOf(t.Context(), direct[i], method, key, units)
		got := outcomeOf(t.Context(), remote[i], method, key, units)
		if got != want {
			t.Fatalf("step %d, limiter %d, %s(%q, %d):\nclient: %s\nnode:   %s", step, i, method, key, units, got, want)
		}
	}
}

// outcomeOf calls a method of l, and describes the parts of its result that do not depend on the time.
func outcomeOf(ctx context.Context, l *murmurate.Limiter, method, key string, units int64) string {
	ctx, cancel := context.WithTimeout(ctx, time.Minute) // shorter than any wait
	defer cancel()
	var d policy.Decision
	var err error
	switch method {
	case "AllowN":
		d, err = l.AllowN(ctx, key, units)
	case "WaitN":
		d, err = l.WaitN(ctx, key, units)
	case "Peek":
		d, err = l.Peek(ctx, key)
	case "Reset":
		return fmt.Sprint(l.Reset(ctx, key))
	}

	text := fmt.Sprintf("allowed %t by %q, cost %d, %d of %d left, never %t", d.Allowed, d.Policy, d.Cost, d.Remaining, d.Limit, d.RetryAfter < 0)
	for _, limit := range d.Limits {
		text += fmt.Sprintf(", %s has %d", limit.Name, limit.Remaining)
	}
	for _, kind := range []error{nil, policy.ErrInput, murmurate.ErrNever, context.DeadlineExceeded} {
		text += fmt.Sprintf(", is %v: %t", kind, errors.Is(err, kind))
	}
	if err == nil && !d.Allowed {
		w := httptest.NewRecorder()
		l.Deny(w, httptest.NewRequestWithContext(ctx, http.MethodPost, "/", nil), d)
		text += fmt.Sprintf(", status %d, %s", w.Code, w.Header().Get("RateLimit-Policy"))
	}
	return text
}
