package client_test

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate/client"
	"github.com/murmurate/murmurate/httpapi"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

func TestClientAsksAnotherNodeAcrossABrokenLink(t *testing.T) {
	t.Parallel()
	const customers = 20
	quota := limiter.Limit{Algorithm: limiter.Quota, Count: 100, Period: 24 * time.Hour, Durable: true}
	c := testcluster.New(t, testcluster.Options{Disks: true, Policies: []policy.Policy{{Name: "plan", Limits: []limiter.Limit{quota}}}})
	var addresses []string
	for _, name := range []string{"n1", "n2", "n3"} {
		n := c.Start(name, testcluster.NodeOptions{})
		addresses = append(addresses, serve(t, httpapi.New(httpapi.Options{Node: n.Node, CheckTokens: []string{checkToken}}).Handler()))
	}
	c.Await(time.Minute, "the cluster to form", func() bool { return c.Agree() && c.Connected() })
	c.Cut([]string{"n1"}, []string{"n3"})

	var refusedKey string
	c.Await(time.Minute, "only n3 to refuse quotas", func() bool {
		refusedKey = ""
		for i := range customers {
			key := fmt.Sprint("customer-", i)
			if _, err := c.Node("n1").Peek(t.Context(), "plan", key); err != nil {
				return false
			}
			if _, err := c.Node("n3").Peek(t.Context(), "plan", key); err != nil && strings.Contains(err.Error(), "n1") {
				refusedKey = key
			}
		}
		return refusedKey != ""
	})

	limits := connect(t, client.Options{}, addresses...)
	const rounds = 6 // so that each node gets some
	for round := range rounds {
		var checks []policy.Request
		for i := range customers {
			checks = append(checks, policy.Request{Policy: "plan", Key: fmt.Sprint("customer-", i), Receipt: round%2 == 0})
		}
		for _, outcome := range limits.CheckAll(t.Context(), checks) {
			if outcome.Err != nil || !outcome.Decision.Allowed {
				t.Fatalf("round %d: %+v", round, outcome)
			}
		}
	}
	for i := range customers {
		if got := used(t, c.Node("n2").Node, "plan", fmt.Sprint("customer-", i)); got != rounds {
			t.Errorf("%d checks were charged %d times", rounds, got)
		}
	}

	for range rounds {
		d, _ := limits.Check(t.Context(), policy.Request{Policy: "plan", Key: refusedKey, Receipt: true})
		for range len(addresses) {
			if _, err := limits.Settle(t.Context(), d.Receipt, 1); err != nil {
				t.Fatalf("a settlement fails: %v", err)
			}
		}
	}

	// The other address loses the call. The refusal stands, although the client would fail open.
	lossy := serve(t, http.HandlerFunc(func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }))
	limits = connect(t, client.Options{FailureMode: client.FailOpen}, addresses[2], lossy)
	c.Await(time.Minute, "a check to reach n3 first", func() bool {
		d, err := limits.Allow(t.Context(), "plan", refusedKey)
		if errors.Is(err, client.ErrUnavailable) {
			return false
		}
		if d.Allowed || !errors.Is(err, policy.ErrMaybeApplied) {
			t.Errorf("got %+v, %v; want a refusal that may have been applied", d, err)
		}
		return true
	})
}
