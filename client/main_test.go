package client_test

import (
	"context"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit/memnet"
	"github.com/murmurate/murmurate/internal/testkit/testnode"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/client"
	"github.com/murmurate/murmurate/httpapi"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

func TestMain(m *testing.M) {
	testkit.RaiseParallelism() // several tests wait for timeouts
	testkit.Main(m)
}

const (
	checkToken = "check-token"
	adminToken = "admin-token"
	batchPath  = "/v1/check/batch"
)

// hourly restores nothing while a test runs.
func hourly(count int64) []limiter.Limit {
	return []limiter.Limit{{Algorithm: limiter.FixedWindow, Align: limiter.AlignFirst, Count: count, Period: time.Hour}}
}

func slots(count int64, ttl time.Duration) []limiter.Limit {
	return []limiter.Limit{{Algorithm: limiter.Concurrency, Count: count, Period: ttl}}
}

func newSet(t testing.TB, policies ...policy.Policy) *policy.Set {
	t.Helper()
	set, err := policy.NewSet(policies...)
	if err != nil {
		t.Fatal(err)
	}
	return set
}

// startAPI returns a node and its API. Without policies it has "api", 100 an hour.
func startAPI(t testing.TB, policies ...policy.Policy) (*murmurate.Node, http.Handler) {
	t.Helper()
	if len(policies) == 0 {
		policies = []policy.Policy{{Name: "api", Limits: hourly(100)}}
	}
	node := testnode.Start(t, murmurate.Options{Name: "n1", Policies: newSet(t, policies...)})
	return node, httpapi.New(httpapi.Options{Node: node, Overrides: node, Tokens: []string{adminToken}, CheckTokens: []string{checkToken}}).Handler()
}

func serve(t testing.TB, h http.Handler) string {
	server := httptest.NewServer(h)
	t.Cleanup(server.Close)
	return server.URL
}

// connect returns a client. By default it has the check token and does not time out.
func connect(t testing.TB, o client.Options, addresses ...string) *client.Client {
	t.Helper()
	o.Addresses = addresses
	if o.Token == "" {
		o.Token = checkToken
	}
	if o.Timeout == 0 {
		o.Timeout = time.Minute
	}
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	c, err := client.New(o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close(context.Background()) })
	return c
}

func used(t *testing.T, node *murmurate.Node, policyName, key string) int64 {
	t.Helper()
	d, err := node.Peek(t.Context(), policyName, key)
	if err != nil {
		t.Fatal(err)
	}
	return d.Limit - d.Remaining
}

func TestLinksOnlyWhatItNeeds(t *testing.T) {
	t.Parallel()
	testkit.DependOnRepository(t)
	out, err := exec.CommandContext(t.Context(), "go", "list", "-deps", "-f", "{{with .Module}}{{.Path}}{{end}}", ".").Output()
	if err != nil || len(out) == 0 {
		t.Fatalf("go list: %v", err)
	}
	needed := []string{"github.com/murmurate/murmurate", "github.com/cespare/xxhash/v2", "golang.org/x/text"}
	for module := range strings.FieldsSeq(string(out)) {
		if !slices.Contains(needed, module) {
			t.Errorf("the client links %s", module)
		}
	}
}

// connectInMemory returns a client that reaches h over a simulated network, for a synctest bubble.
func connectInMemory(t testing.TB, o client.Options, h http.Handler) *client.Client {
	host := memnet.New(1).Host(netip.MustParseAddr("127.0.0.1"))
	server := &http.Server{Handler: h}
	go server.Serve(testkit.Value(host.Listen(7380)))
	t.Cleanup(func() { server.Close() })

	o.Addresses = []string{"127.0.0.1:7380"}
	o.Logger = slog.New(slog.DiscardHandler)
	c := testkit.Value(client.NewDialing(o, host.DialContext))
	t.Cleanup(func() { c.Close(context.Background()) })
	return c
}
