package clients

import (
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit"
)

func TestBrowserReadsDenialsThroughGateways(t *testing.T) {
	testkit.FullOnly(t)
	// Not parallel: it takes all cores, and nodes of other tests would miss their deadlines.
	for _, g := range harness.Gateways {
		t.Run(g.Name, func(t *testing.T) {
			named := newSite(t)
			other := newSite(t)
			app := httptest.NewServer(applicationCORS(served))
			defer app.Close()
			addr, _ := startBehind(t, &g, "http: {trusted_proxies: [127.0.0.1], cors_origins: ["+named.origin+"]}"+corsPolicies, app.Listener.Addr().String())
			api := "http://" + addr
			calls := namedOriginCalls(api)
			if g.Verbatim { // it cannot approve a denied preflight
				calls = []browserFetch{
					{URL: api + "/anonymous/a", want: seesBodyOnly},
					{URL: api + "/anonymous/a", Credentials: "include", want: seesDenial},
				}
			}
			if g.Name == "nginx" { // its recipe sends every denial as 429
				for i := range calls {
					calls[i].want = strings.Replace(calls[i].want, "403", "429", 1)
				}
			}
			named.run(t, calls)
			other.run(t, otherOriginCalls(api))
		})
	}
}
