package server

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// startLogged starts a server. warnings returns the lines of its log that contain text.
func startLogged(t *testing.T, config string) (s *Server, warnings func(text string) []string) {
	t.Helper()
	log, err := os.Create(filepath.Join(t.TempDir(), "log"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { log.Close() })
	o := testOptions(t, config)
	o.LogOutput = log
	return startWith(t, o), func(text string) (lines []string) {
		all, err := os.ReadFile(log.Name())
		if err != nil {
			t.Fatal(err)
		}
		for line := range strings.Lines(string(all)) {
			if strings.Contains(line, "WARN") && strings.Contains(line, text) {
				lines = append(lines, line)
			}
		}
		return lines
	}
}

func postJSON(s *Server, path, body string) *httptest.ResponseRecorder {
	w := httptest.NewRecorder()
	s.Handler().ServeHTTP(w, httptest.NewRequest(http.MethodPost, path, strings.NewReader(body)))
	return w
}

const hundredAnHour = "limits: [{algorithm: sliding_log, rate: 100/h}]"

func TestMissingKeysAreLoggedAndCounted(t *testing.T) {
	t.Parallel()
	s, warnings := startLogged(t, `policies:
  - {name: teams, key: [header:X-Api-Key, attr:team], exempt: [{path: /health}], `+hundredAnHour+`}
  - {name: addresses, key: [attr:team | ip], `+hundredAnHour+`}
  - {name: declared, key: [attr:team | global], `+hundredAnHour+`}
`)
	for _, check := range []string{
		`{"attributes": {"teem": "hush", "headers": {"X-Api-Key": "hush"}}}`,
		`{"attributes": {"teem": "hush", "headers": {"X-Api-Key": "hush"}, "ip": "192.0.2.1"}}`,
		`{"attributes": {"team": "a", "headers": {"X-Api-Key": "hush"}}}`,
		`{"attributes": {"path": "/health", "ip": "192.0.2.1"}}`,
		`{"attributes": {}, "peek": true}`,
		`{"attributes": {}, "key": "k"}`,
	} {
		if w := postJSON(s, "/v1/check", check); w.Code != http.StatusOK {
			t.Fatalf("%s: %d %s", check, w.Code, w.Body)
		}
	}
	for name, want := range map[string]float64{"teams": 2, "addresses": 1, "declared": -1} {
		if got := sample(t, s, `missing_keys_total{policy="`+name+`"}`); got != want {
			t.Errorf("%s: counted %v, want %v", name, got, want)
		}
	}
	if got := warnings("policy=teams source=attr:team"); len(got) != 1 || len(warnings("hush")) > 0 {
		t.Errorf("the log has %q", warnings(""))
	}
}

func TestRequireKey(t *testing.T) {
	t.Parallel()
	s, warnings := startLogged(t, `policies:
  - {name: all, key: [global], `+hundredAnHour+`}
  - {name: api, key: [lower(header:X-Team)], require_key: true, exempt: [{path: /health}], `+hundredAnHour+`}
  - {name: trial, key: [header:X-Other], require_key: true, shadow: true, `+hundredAnHour+`}
  - {name: slots, match: {path: /slots}, key: [attr:user], require_key: true, limits: [{algorithm: concurrency, count: 1}]}
`)
	app := s.Middleware()(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	for name, send := range map[string]func(method, path string, headers ...string) *httptest.ResponseRecorder{
		"middleware": func(method, path string, headers ...string) *httptest.ResponseRecorder {
			return serve(app, method, path, headers...)
		},
		"gateway": func(method, path string, headers ...string) *httptest.ResponseRecorder {
			return serve(s.Handler(), method, "/gateway"+path, headers...)
		},
	} {
		if w := send("GET", "/a"); w.Code != http.StatusBadRequest || !strings.Contains(w.Body.String(), "requires one value for lower(header:X-Team)") {
			t.Errorf("%s without the key: %d %s", name, w.Code, w.Body)
		}
		for why, w := range map[string]*httptest.ResponseRecorder{
			"with the key": send("GET", "/a", "X-Team", "a"),
			"exempt":       send("GET", "/health"),
			"a preflight":  send("OPTIONS", "/a", "Access-Control-Request-Method", "PUT"),
		} {
			if w.Code != http.StatusOK {
				t.Errorf("%s, %s: %d %s", name, why, w.Code, w.Body)
			}
		}
	}
	for _, c := range []struct{ path, body, want string }{
		{"/v1/check", `{"attributes": {}}`, `"field":"attributes.headers.X-Team"`},
		{"/v1/check/batch", `{"checks": [{"attributes": {}}]}`, `"status":400`},
		{"/v1/acquire", `{"policy": "slots", "attributes": {}}`, `"field":"attributes.user"`},
	} {
		if w := postJSON(s, c.path, c.body); !strings.Contains(w.Body.String(), c.want) {
			t.Errorf("%s: %d %s", c.path, w.Code, w.Body)
		}
	}
	if d, err := s.Node().Peek(t.Context(), "all", "k"); err != nil || d.Remaining != 100-6 {
		t.Errorf("another policy has %d left, %v: a refusal must charge nothing", d.Remaining, err)
	}
	for name, want := range map[string]float64{"api": 4, "slots": 1, "trial": 4} {
		if got := sample(t, s, `missing_keys_total{policy="`+name+`"}`); got != want {
			t.Errorf("%s: counted %v, want %v", name, got, want)
		}
	}
	if got := warnings("policy=api"); len(got) != 1 || !strings.Contains(got[0], "refused") {
		t.Errorf("the log has %q", got)
	}
	if w := serve(s.Handler(), "GET", "/v1/policies"); strings.Count(w.Body.String(), `"require_key":true`) != 3 {
		t.Errorf("the policies are %s", w.Body)
	}
}

func TestMissingCostIsLoggedOnce(t *testing.T) {
	t.Parallel()
	const tokens = "limits: [{name: minute, algorithm: token_bucket, rate: 9k/min, unit: tokens}]"
	s, warnings := startLogged(t, `policies:
  - {name: plain, `+tokens+`}
  - {name: named, cost: {named: [{name: tokens, attr: tokens, default: 0}]}, `+tokens+`}
  - {name: estimated, cost: 500, `+tokens+`}
`)
	for _, check := range []string{
		`{"policy": "plain", "key": "k", "cost": 1}`, `{"policy": "plain", "key": "k", "receipt": true}`, `{"policy": "plain", "key": "k", "peek": true}`,
		`{"key": "k", "attributes": {}, "costs": {"tokens": 0}}`, `{"policy": "named", "key": "k", "attributes": {"tokens": 1}}`,
	} {
		if w := postJSON(s, "/v1/check", check); w.Code != http.StatusOK || len(warnings("no cost")) > 0 {
			t.Fatalf("%s: %d %s %q", check, w.Code, w.Body, warnings(""))
		}
	}
	for range 3 {
		serve(s.Handler(), "GET", "/gateway/v1/chat")
	}
	if len(warnings("no cost")) != 2 || len(warnings("policy=plain limit=minute")) != 1 || len(warnings("policy=named limit=minute")) != 1 {
		t.Errorf("the log has %q", warnings(""))
	}
}

func TestAnAddressAsAKeyHasTheConfiguredPrefix(t *testing.T) {
	t.Parallel()
	s, _ := startLogged(t, "http: {ipv6_prefix: 56}\npolicies: [{name: api, key: [header:X-Api-Key | ip], "+hundredAnHour+"}]")
	postJSON(s, "/v1/check", `{"policy": "api", "attributes": {"ip": "2001:db8:0:1::1"}}`)
	postJSON(s, "/v1/check", `{"policy": "api", "key": "2001:db8:0:2::2"}`)
	if d, err := s.Node().Peek(t.Context(), "api", "2001:db8:0:3::3"); err != nil || d.Remaining != 98 {
		t.Errorf("%d are left, want 98 (%v)", d.Remaining, err)
	}
}
