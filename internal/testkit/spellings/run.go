package spellings

import (
	"bufio"
	"cmp"
	"context"
	"flag"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// quickCount is how many spellings the quick run sends.
const quickCount = 150

var (
	count = flag.Int("spellings", 600, "how many spellings of a request the full run sends")
	seed  = flag.Uint64("spelling-seed", 1, "the seed of the spellings")
)

// Seen holds what a handler has read with its framework's own functions: the headers X-User and
// X-Plan, and the body's field model.
type Seen struct{ User, Plan, Model string }

// Application returns an application whose middleware uses node. Its handler of POST /api/chat
// calls ran, unless it cannot decode the body.
type Application func(node *murmurate.Node, ran func(Seen)) http.Handler

// The defaults lie in the middle, so that both mistakes show: missing a value, and inventing one.
const (
	defaultLimit = 50
	defaultPrice = 20
)

var (
	tierLimits = map[string]int64{"trial": 5, "pro": 500}
	prices     = map[string]policy.Amount{"small": 1, "medium": defaultPrice, "large": 300}
)

// Run tests an application.
func Run(t *testing.T, app Application) {
	t.Helper()
	node := startNode(t)
	sendAll(t, node, app, func(seen *Seen, header http.Header) error {
		if seen == nil {
			return nil
		}
		return checkCharge(t.Context(), node, *seen, header)
	})
}

// sendAll sends the spellings, and calls check with each response's header. seen is nil if the
// request did not reach the handler.
func sendAll(t *testing.T, node *murmurate.Node, app Application, check func(seen *Seen, header http.Header) error) {
	t.Helper()
	handled := make(chan Seen, 1)
	server := httptest.NewServer(app(node, func(s Seen) { handled <- s }))
	defer server.Close()

	g := generator{rand.New(rand.NewPCG(*seed, 0))} //nolint:gosec // a failure must be repeatable
	reached := 0
	total := testkit.Pick(t, quickCount, *count)
	for i := range total {
		request := g.request(fmt.Sprint("user", i))
		header := send(t, server.Listener.Addr().String(), request)
		var seen *Seen
		if len(handled) > 0 {
			reached++
			seen = new(<-handled)
		}
		if err := check(seen, header); err != nil {
			t.Fatalf("seed %d, request %d: the handler saw %+v, but %v\n%.800q", *seed, i, seen, err, request)
		}
	}
	t.Logf("%d of %d requests reached the handler", reached, total)
	if reached < total/5 {
		t.Error("too few requests reached the handler")
	}
}

func startNode(t *testing.T) *murmurate.Node {
	t.Helper()
	hourly := func(name string, count int64) limiter.Limit {
		return limiter.Limit{Name: name, Algorithm: limiter.FixedWindow, Count: count, Period: time.Hour, Align: limiter.AlignFirst}
	}
	budget := hourly("budget", 1_000_000)
	budget.Unit = limiter.Money
	budget.UnitName = "usd"
	p := policy.Policy{
		Name:   "chat",
		Match:  policy.Match{Path: "/api/chat"},
		Exempt: []policy.Exemption{{Path: "/health/**"}},
		Key:    []string{"header:X-User"},
		Limits: []limiter.Limit{hourly("calls", defaultLimit), budget},
		Tiers:  policy.Tiers{By: "header:X-Plan"},
		Prices: policy.Prices{By: "body:model", Default: "medium"},
	}
	for name, limit := range tierLimits {
		p.Tiers.Sets = append(p.Tiers.Sets, policy.TierSet{Name: name, Limits: []limiter.Limit{hourly("calls", limit)}})
	}
	for name, price := range prices {
		p.Prices.Sets = append(p.Prices.Sets, policy.PriceSet{Name: name, Costs: map[string]policy.Amount{"requests": price}})
	}
	set, err := policy.NewSet(p)
	if err != nil {
		t.Fatal(err)
	}
	node, err := murmurate.Start(t.Context(), murmurate.Options{Alone: true, Policies: set, Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = node.Close(context.Background()) })
	return node
}

// send returns the header of the response to a raw request, or nil if the server hung up.
func send(t *testing.T, address, request string) http.Header {
	t.Helper()
	conn, err := new(net.Dialer).DialContext(t.Context(), "tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = conn.Close() }()
	_, _ = io.WriteString(conn, request) // a server may refuse a request before it has all of it
	response, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil {
		return nil
	}
	_ = response.Body.Close()
	if response.StatusCode >= http.StatusInternalServerError {
		t.Fatalf("%s for %.800q", response.Status, request)
	}
	return response.Header
}

// checkCharge compares a user's counters, and the header of its only response, with what the handler saw.
func checkCharge(ctx context.Context, node *murmurate.Node, seen Seen, header http.Header) error {
	key := policy.JoinKey(policy.KeyPart{Kind: policy.KeyHeader, Name: "x-user", Value: seen.User})
	d, err := node.Peek(ctx, "chat", key)
	if err != nil {
		return err
	}
	const format = "%d calls for %d millionths under a limit of %v"
	calls := d.Limits[0].Limit - d.Limits[0].Remaining
	spent := d.Limits[1].Limit - d.Limits[1].Remaining
	got := fmt.Sprintf(format, calls, spent, header.Get("RateLimit-Limit"))
	want := fmt.Sprintf(format, 1, cmp.Or(prices[seen.Model], defaultPrice), cmp.Or(tierLimits[seen.Plan], defaultLimit))
	if got != want {
		return fmt.Errorf("the user was charged %s, want %s", got, want)
	}
	return nil
}
