package server

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/client"
	"github.com/murmurate/murmurate/httpapi"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/policy"
)

const onceAnHour = "limits: [{rate: 1/h}]"

func TestRequestsWithoutKeyCountByAddress(t *testing.T) {
	t.Parallel()
	s, warnings := startLogged(t, `policies:
  - {name: header, match: {path: /header}, key: [header:X-Team], `+onceAnHour+`}
  - {name: parts, match: {path: /parts}, key: [method, header:X-Team], `+onceAnHour+`}
  - {name: supplied, match: {path: /supplied}, `+onceAnHour+`}
`)
	server := httptest.NewServer(s.Handler())
	defer server.Close()
	remote := testkit.Value(client.New(client.Options{Addresses: []string{server.URL}}))
	defer remote.Close(t.Context())

	type sender func(path, address, team string) (admitted bool)
	through := func(h http.Handler, prefix string) sender {
		return func(path, address, team string) bool {
			r := httptest.NewRequest(http.MethodGet, prefix+path, nil)
			r.RemoteAddr = address + ":1234"
			r.Header.Set("X-Team", team)
			w := httptest.NewRecorder()
			h.ServeHTTP(w, r)
			return w.Code == http.StatusOK
		}
	}
	posting := func(route, format string) sender {
		return func(path, address, team string) bool {
			return strings.HasPrefix(postJSON(s, route, fmt.Sprintf(format, path, address, team)).Body.String(), `{"allowed":true`)
		}
	}
	ok := http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})
	byTeam := httpapi.ByHeader("X-Team")
	byPolicy := []string{"/header", "/parts"}
	byEither := []string{"/header", "/parts", "/supplied"}
	for i, way := range []struct {
		name  string
		send  sender
		paths []string
	}{
		{"middleware", through(httpapi.Middleware(s.Node(), byTeam)(ok), ""), byEither},
		{"client", through(httpapi.Middleware(remote, byTeam)(ok), ""), byEither},
		{"gateway", through(s.Handler(), "/gateway"), byPolicy},
		{"check", posting("/v1/check", `{"attributes": {"method": "GET", "path": %q, "ip": %q, "headers": {"X-Team": %q}}}`), byPolicy},
		{"admit", posting("/v1/admit", `{"request": {"method": "GET", "path": %q, "peer": %q, "headers": [["X-Team", %q]]}}`), byPolicy},
	} {
		hostile, light := fmt.Sprintf("192.0.%d.1", i), fmt.Sprintf("192.0.%d.2", i)
		for _, path := range way.paths {
			if !way.send(path, hostile, "") || way.send(path, hostile, "") {
				t.Errorf("%s %s: an address must get exactly one request", way.name, path)
			}
			for _, imitation := range []string{light, light + "/32", "ip=" + light + "/32"} {
				way.send(path, hostile, imitation)
			}
			if !way.send(path, light, "") {
				t.Errorf("%s %s: one client has locked out another", way.name, path)
			}
		}
	}
	if got := warnings("share one"); len(got) > 0 {
		t.Errorf("the log has %q", got)
	}

	if _, err := s.Node().ResetTarget(t.Context(), policy.Target{Policy: "header", Key: "ip=192.0.2.1"}); err != nil {
		t.Fatal(err)
	}
	if !through(s.Handler(), "/gateway")("/header", "192.0.2.1", "") {
		t.Error("a reset of the address has not let it in")
	}
}

func TestRequestsWithoutKeyThatShareACounter(t *testing.T) {
	t.Parallel()
	s, _ := startLogged(t, fmt.Sprintf(`node: {data_dir: %q}
policies:
  - {name: plain, key: [attr:team], %[2]s}
  - {name: declared, key: [attr:team | global], %[2]s}
  - {name: quota, key: [attr:team], limits: [{algorithm: quota, rate: 1/lifetime}]}
  - {name: tier, key: [attr:team], %[2]s, tiers: {by: attr:plan, sets: [{name: pro, limits: [{algorithm: quota, rate: 9/month}]}]}}
  - {name: blocked, key: [attr:team], %[2]s, overrides: [{key: attr:team, blocked: true}]}
`, t.TempDir(), onceAnHour))
	passes := func(name, attributes string) bool {
		return postJSON(s, "/v1/check", `{"policy": "`+name+`", "attributes": {`+attributes+`}}`).Code == http.StatusOK
	}
	for _, name := range []string{"declared", "quota", "tier"} {
		if !passes(name, `"ip": "192.0.2.1"`) || passes(name, `"ip": "192.0.2.2"`) {
			t.Errorf("%s: two addresses must get one request together", name)
		}
	}
	if !passes("plain", "") || passes("plain", "") || !passes("plain", `"ip": "192.0.2.1"`) {
		t.Error("requests without an address must share a counter, and only among themselves")
	}
	if passes("blocked", `"ip": "192.0.2.1"`) {
		t.Error("a block of the incomplete key must hold for every address")
	}
}
