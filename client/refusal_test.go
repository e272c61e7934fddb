package client_test

import (
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/netip"
	"testing"
	"time"

	"github.com/murmurate/murmurate/client"
	"github.com/murmurate/murmurate/httpapi"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/internal/testkit/memnet"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

// brokenLink is three nodes, of which n1 and n3 do not reach each other. n3 refuses the quota of refusedKey.
type brokenLink struct {
	*testcluster.Cluster
	t          *testing.T
	refusedKey string
}

const linkCustomers = 20

func withBrokenLink(t *testing.T, test func(*testing.T, *brokenLink)) {
	t.Helper()
	t.Parallel()
	quota := limiter.Limit{Algorithm: limiter.Quota, Count: 100, Period: 24 * time.Hour, Durable: true}
	o := testcluster.Options{Disks: true, Policies: []policy.Policy{{Name: "plan", Limits: []limiter.Limit{quota}}}}
	testcluster.RunWith(t, 3, o, func(t *testing.T, c *testcluster.Cluster) {
		c.Cut([]string{"n1"}, []string{"n3"})
		time.Sleep(10 * time.Second)
		for i := range linkCustomers {
			key := fmt.Sprint("customer-", i)
			if _, err := c.Node("n3").Peek(t.Context(), "plan", key); err != nil {
				test(t, &brokenLink{c, t, key})
				return
			}
		}
		t.Fatal("n3 refuses no quota")
	})
}

func (b *brokenLink) api(name string) http.Handler {
	return httpapi.New(httpapi.Options{Node: b.Node(name).Node}).Handler()
}

// connect returns a client with one address for each handler.
func (b *brokenLink) connect(o client.Options, handlers ...http.Handler) *client.Client {
	network := memnet.New(1)
	for i, handler := range handlers {
		listener := testkit.Value(network.Host(netip.AddrFrom4([4]byte{10, 1, 0, byte(i + 1)})).Listen(7380))
		server := &http.Server{Handler: handler}
		go server.Serve(listener)
		b.t.Cleanup(func() { server.Close() })
		o.Addresses = append(o.Addresses, listener.Addr().String())
	}
	o.Logger = slog.New(slog.DiscardHandler)
	c := testkit.Value(client.NewDialing(o, network.Host(netip.MustParseAddr("10.1.1.1")).DialContext))
	b.t.Cleanup(func() { c.Close(b.t.Context()) })
	return c
}

func TestClientAsksAnotherNodeAcrossABrokenLink(t *testing.T) {
	withBrokenLink(t, func(t *testing.T, b *brokenLink) {
		c := b.connect(client.Options{}, b.api("n1"), b.api("n2"), b.api("n3"))
		var checks []policy.Request
		for i := range linkCustomers {
			checks = append(checks, policy.Request{Policy: "plan", Key: fmt.Sprint("customer-", i)})
		}
		const rounds = 6 // so that each node gets some
		for round := range rounds {
			for _, outcome := range c.CheckAll(t.Context(), checks) {
				if outcome.Err != nil || !outcome.Decision.Allowed {
					t.Fatalf("round %d: %+v", round, outcome)
				}
			}
		}
		for _, check := range checks {
			if got := used(t, b.Node("n2").Node, "plan", check.Key); got != rounds {
				t.Errorf("%d checks were charged %d times", rounds, got)
			}
		}

		d := testkit.Value(c.Check(t.Context(), policy.Request{Policy: "plan", Key: b.refusedKey, Receipt: true}))
		for range rounds {
			if _, err := c.Settle(t.Context(), d.Receipt, 5); err != nil {
				t.Fatalf("a settlement fails: %v", err)
			}
		}
		if got := used(t, b.Node("n2").Node, "plan", b.refusedKey); got != rounds+5 {
			t.Errorf("%d units are charged, want %d", got, rounds+5)
		}
	})
}

func TestRefusalStandsIfTheOtherNodeDoesNotAnswer(t *testing.T) {
	withBrokenLink(t, func(t *testing.T, b *brokenLink) {
		lossy := http.HandlerFunc(func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) })
		c := b.connect(client.Options{FailureMode: client.FailOpen}, b.api("n3"), lossy)
		for range 4 {
			d, err := c.Allow(t.Context(), "plan", b.refusedKey)
			if errors.Is(err, client.ErrUnavailable) {
				continue // it went to the other address first
			}
			if d.Allowed || !errors.Is(err, policy.ErrMaybeApplied) {
				t.Errorf("got %+v, %v; want a refusal that may have been applied", d, err)
			}
			return
		}
		t.Error("no check has reached n3")
	})
}
