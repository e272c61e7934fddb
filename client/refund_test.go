package client_test

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"github.com/murmurate/murmurate/client"
	"github.com/murmurate/murmurate/httpapi/wire"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

func TestUnansweredCheckIsRefunded(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		mode         client.FailureMode
		id           string
		arrives      bool
		units, slots int64
	}{
		"denied":        {client.FailClosed, "", true, 0, 0},
		"never arrived": {client.FailClosed, "", false, 0, 0},
		"admitted":      {client.FailOpen, "", true, 1, 1},
		"caller's ID":   {client.FailClosed, "mine", true, 1, 1},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			limits := append(hourly(100), slots(5, time.Hour)...)
			limits[0].Name = "units"
			limits[1].Name = "slots"
			node, api := startAPI(t, policy.Policy{Name: "api", Limits: limits})
			var healed atomic.Bool
			c := connect(t, client.Options{FailureMode: test.mode}, serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if healed.Load() {
					api.ServeHTTP(w, r)
					return
				}
				if test.arrives {
					api.ServeHTTP(httptest.NewRecorder(), r)
				}
				w.WriteHeader(http.StatusGatewayTimeout)
			})))
			if _, _, err := c.Admit(t.Context(), policy.Request{Policy: "api", Key: "k", Receipt: true, ID: test.id}); !errors.Is(err, client.ErrUncertain) {
				t.Fatalf("Admit: %v", err)
			}
			healed.Store(true)
			if err := c.Close(t.Context()); err != nil {
				t.Fatal(err)
			}
			d, err := node.Peek(t.Context(), "api", "k")
			if err != nil || d.Limits[0].Remaining != 100-test.units || d.Limits[1].Remaining != 5-test.slots {
				t.Errorf("want %d units and %d slots used: %+v, %v", test.units, test.slots, d.Limits, err)
			}
		})
	}
}

func TestLocallyCountedCheckIsRefundedAtTheNode(t *testing.T) {
	t.Parallel()
	node, api := startAPI(t)
	var healed atomic.Bool
	c := connect(t, client.Options{FailureMode: client.FailLocal}, serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if healed.Load() {
			api.ServeHTTP(w, r)
			return
		}
		api.ServeHTTP(httptest.NewRecorder(), r)
		w.WriteHeader(http.StatusGatewayTimeout)
	})))
	login := policy.Request{Limit: &hourly(1)[0], Isolated: true, Key: "k", Receipt: true}
	if _, d, err := c.Admit(t.Context(), login); !d.Allowed || !errors.Is(err, client.ErrUncertain) {
		t.Fatalf("got %+v, %v", d, err)
	}
	peek := login
	peek.Peek = true
	if testkit.Value(node.Check(t.Context(), peek)).Allowed {
		t.Fatal("the node has not charged the check")
	}

	healed.Store(true)
	testkit.Must(t, c.Close(t.Context()))
	if !testkit.Value(node.Check(t.Context(), peek)).Allowed {
		t.Error("the check stays charged")
	}
}

func TestRefundsBeyondTheLimitAreDroppedAndLogged(t *testing.T) {
	t.Parallel()
	node, api := startAPI(t, policy.Policy{Name: "api", Limits: hourly(2000)})
	stalled, heal := context.WithCancel(t.Context())
	defer heal()
	var log testkit.Log
	c := connect(t, client.Options{Logger: log.Logger()}, serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		<-stalled.Done()
		api.ServeHTTP(w, r)
	})))
	loseAnswer := func(id int) {
		r := policy.Request{Policy: "api", Key: "k", Receipt: true, ID: strconv.Itoa(id)}
		testkit.Value(node.Check(t.Context(), r))
		c.RefundUnanswered(r)
	}
	for id := range 1024 + 1 {
		loseAnswer(id)
	}
	testkit.Eventually(t, "a warning", func() bool { return log.Contains("too many unanswered checks") })
	heal()
	c.AwaitBackground()
	loseAnswer(1025) // there is room again
	c.AwaitBackground()
	if got := used(t, node, "api", "k"); got != 1 {
		t.Errorf("%d estimates stay charged, want 1", got)
	}
}

func TestCloseRepeatsFailedSettlement(t *testing.T) {
	t.Parallel()
	node, api := startAPI(t)
	var failed atomic.Bool
	c := connect(t, client.Options{}, serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == batchPath && failed.CompareAndSwap(false, true) {
			w.WriteHeader(http.StatusTooManyRequests)
			return
		}
		api.ServeHTTP(w, r)
	})))
	d, _ := node.Check(t.Context(), policy.Request{Policy: "api", Key: "k", Receipt: true})
	c.SettleSoon(d.Receipt, 7)
	if err := c.Close(t.Context()); err != nil || used(t, node, "api", "k") != 7 {
		t.Errorf("after Close %d units are used: %v", used(t, node, "api", "k"), err)
	}
}

// A node charges the check, and the client then hears that the key's owner is unreachable.
func TestCheckLostWithItsOwnerIsRefunded(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		resent bool
		err    error
		units  int64
	}{
		"lost between nodes": {false, limiter.ErrMaybeCharged, 0},
		"lost by the client": {true, errors.New("not connected"), 0},
		"no sign of a loss":  {false, errors.New("not connected"), 1},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			node, api := startAPI(t)
			var lost, denied atomic.Bool
			handler := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if r.URL.Path != batchPath || denied.Load() {
					api.ServeHTTP(w, r)
					return
				}
				api.ServeHTTP(httptest.NewRecorder(), r)
				if test.resent && !lost.Swap(true) {
					w.WriteHeader(http.StatusGatewayTimeout)
					return
				}
				denied.Store(true)
				reply := wire.Reply{Err: test.err}
				answer := wire.Answer{Replies: [][]byte{reply.Append(nil)}}
				w.Header().Set("Content-Type", wire.MediaType)
				w.Write(answer.Append(nil))
			})
			c := connect(t, client.Options{}, serve(t, handler), serve(t, handler))
			if _, d, err := c.Admit(t.Context(), policy.Request{Policy: "api", Key: "k", Receipt: true}); d.Allowed || err == nil {
				t.Fatalf("Admit: %+v, %v", d, err)
			}
			if err := c.Close(t.Context()); err != nil || used(t, node, "api", "k") != test.units {
				t.Errorf("%d units are used, want %d: %v", used(t, node, "api", "k"), test.units, err)
			}
		})
	}
}
