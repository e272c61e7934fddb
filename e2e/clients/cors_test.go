package clients

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/murmurate/murmurate"
	configuration "github.com/murmurate/murmurate/config"
	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/httpapi"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// corsPolicies admit one request for each path.
const corsPolicies = `
policies:
  - name: anonymous
    match: {path: /anonymous/**}
    key: [ip, path]
    limits: [{algorithm: sliding_log, rate: 1/h}]
  - name: keyed
    match: {path: /keyed/**}
    key: ["header:X-Api-Key"]
    limits: [{algorithm: sliding_log, rate: 1/h}]
  - name: plan
    match: {path: /plan/**}
    key: [path]
    limits: [{algorithm: sliding_log, rate: 1/h}]
    deny_status: 403
    deny:
      body: '{"limit": {{limit}}}'
      headers: [{name: Link, value: "</upgrade>"}]
`

// What a script sees.
const (
	seesNothing  = `blocked$`
	seesBodyOnly = `200 \[\] served$`
	seesLimits   = `200 \[ratelimit\] served$`
	seesDenial   = `429 \[ratelimit retry-after\] .*quota-exceeded`
)

var served = http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "served") })

// applicationCORS is an application's own CORS layer. It allows every origin,
// except on paths that end in /private.
func applicationCORS(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if h := w.Header(); !strings.HasSuffix(r.URL.Path, "/private") {
			h.Set("Access-Control-Allow-Origin", r.Header.Get("Origin"))
			h.Set("Access-Control-Allow-Credentials", "true")
			h.Set("Access-Control-Expose-Headers", "ETag")
			if r.Method == http.MethodOptions {
				h.Set("Access-Control-Allow-Methods", "PUT")
				h.Set("Access-Control-Allow-Headers", "X-Api-Key, Content-Type")
				h.Set("Access-Control-Max-Age", "0")
				w.WriteHeader(http.StatusNoContent)
				return
			}
		}
		next.ServeHTTP(w, r)
	})
}

// namedOriginCalls are the calls of a named origin to an application under corsPolicies.
func namedOriginCalls(api string) []browserFetch {
	key := map[string]string{"X-Api-Key": api}
	grpcWeb := map[string]string{"Content-Type": "application/grpc-web+proto"}
	calls := []browserFetch{
		{URL: "/anonymous/a", want: seesLimits},
		{URL: "/anonymous/a", want: seesDenial},
		// The preflights of these are denied too.
		{URL: "/anonymous/a", Method: "PUT", Headers: key, want: seesDenial},
		{URL: "/anonymous/a", Method: "POST", Headers: grpcWeb, want: `200 \[ratelimit retry-after grpc-status\] $`},
		{URL: "/keyed/a", Method: "PUT", Headers: key, want: seesLimits},
		{URL: "/keyed/a", Method: "PUT", Headers: key, want: seesDenial},
		{URL: "/keyed/a", Method: "PUT", Headers: map[string]string{"X-Api-Key": api + "2"}, want: seesLimits},
		{URL: "/anonymous/private", want: seesNothing},
		{URL: "/anonymous/private", want: seesDenial},
		{URL: "/plan/a", want: seesLimits},
		{URL: "/plan/a", want: `403 \[ratelimit retry-after link\] {"limit": 1}$`},
	}
	for i := range calls {
		calls[i].URL = api + calls[i].URL
		calls[i].Credentials = "include"
	}
	return calls
}

func otherOriginCalls(api string) []browserFetch {
	return []browserFetch{
		{URL: api + "/anonymous/b", want: seesBodyOnly},
		{URL: api + "/anonymous/b", want: seesNothing},
		{URL: api + "/anonymous/b", Method: "PUT", want: seesNothing},
	}
}

// faultyNode cannot decide /down, and rejects the token of /token.
type faultyNode struct{ *murmurate.Node }

func (n faultyNode) Check(ctx context.Context, r policy.Request) (policy.Decision, error) {
	switch r.Attributes.Path() {
	case "/down":
		return policy.Decision{Source: limiter.SourceFailClosed, OnUnreachable: policy.Deny}, nil
	case "/token":
		return policy.Decision{}, &policy.InputError{Field: "token", Detail: "has expired", Token: true}
	}
	return n.Node.Check(ctx, r)
}

// corsMiddleware limits by corsPolicies on a node of its own.
func corsMiddleware(t *testing.T, origins ...string) func(http.Handler) http.Handler {
	t.Helper()
	cfg, err := configuration.Load(configuration.Source{File: harness.TempFile(t, corsPolicies)})
	if err != nil {
		t.Fatal(err)
	}
	set, err := cfg.PolicySet()
	if err != nil {
		t.Fatal(err)
	}
	node, err := murmurate.Start(t.Context(), murmurate.Options{Alone: true, Policies: set})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = node.Close(context.Background()) })
	address, err := httpapi.NewClientAddress(httpapi.ClientAddressOptions{TrustedProxies: []string{httpapi.NoProxies}})
	if err != nil {
		t.Fatal(err)
	}
	return httpapi.Middleware(faultyNode{node}, httpapi.ByClientAddress(address), httpapi.WithClientAddress(address), httpapi.WithCORS(origins...))
}

func TestBrowserReadsMiddlewareDenials(t *testing.T) {
	testkit.FullOnly(t)
	// Not parallel: it takes all cores, and nodes of other tests would miss their deadlines.
	named := newSite(t)
	other := newSite(t)
	serve := func(h http.Handler) string {
		server := httptest.NewServer(h)
		t.Cleanup(server.Close)
		return server.URL
	}
	inside := serve(corsMiddleware(t, named.origin)(applicationCORS(served)))
	outside := serve(applicationCORS(corsMiddleware(t, named.origin)(served)))
	public := serve(corsMiddleware(t, "*")(applicationCORS(served)))

	named.run(t, slices.Concat(namedOriginCalls(inside), namedOriginCalls(outside), []browserFetch{
		{URL: inside + "/down", Credentials: "include", want: `503 \[retry-after\] .*reduced-capacity`},
		{URL: inside + "/token", Method: "PUT", Credentials: "include", want: `401 \[www-authenticate\] .*has expired`},
	}))
	other.run(t, append(otherOriginCalls(inside), []browserFetch{
		{URL: inside + "/down", want: seesNothing},
		{URL: inside + "/token", want: seesNothing},
		{URL: public + "/anonymous/a", want: seesLimits},
		{URL: public + "/anonymous/a", want: seesDenial},
		{URL: public + "/anonymous/a", Headers: map[string]string{"X-Api-Key": "a"}, want: seesDenial},
		{URL: public + "/anonymous/a", Credentials: "include", want: seesNothing},
	}...))
}

func TestBrowserReadsOnlyGatewayDenialsOfTheDaemon(t *testing.T) {
	testkit.FullOnly(t)
	// Not parallel: it takes all cores, and nodes of other tests would miss their deadlines.
	named := newSite(t)
	n := harness.Start(t, harness.Setup{Name: "cors", Args: []string{"--config", harness.TempFile(t, "http: {cors_origins: ["+named.origin+"]}"+corsPolicies)}})
	n.AwaitReady()
	daemon := "http://" + n.HTTP
	named.run(t, []browserFetch{
		{URL: daemon + "/gateway/anonymous/a", want: seesNothing}, // admitted
		{URL: daemon + "/gateway/anonymous/a", Credentials: "include", want: seesDenial},
		{URL: daemon + "/v1/policies", want: seesNothing},
		{URL: daemon + "/v1/check", Method: "POST", want: seesNothing},
		{URL: daemon + "/v1/keys/keyed/a", Method: "DELETE", want: seesNothing},
	})
}
