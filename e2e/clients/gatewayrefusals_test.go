package clients

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit"
)

// refusing admits one request to each path, and has every kind of refusal.
const refusing = `
http:
  trusted_proxies: [127.0.0.1]
  cors_origins: [https://page.example]
  jwt: {secret: a-secret-of-at-least-thirty-two-bytes}
policies:
  - name: plain
    match: {path: /plain/**}
    key: [path]
    limits: &one [{algorithm: sliding_log, rate: 1/h}]
  - name: custom
    match: {path: /custom/**}
    key: [path]
    limits: *one
    deny:
      body: <p>Slow down, $uri "friend"</p>
      content_type: text/html; charset=utf-8
      headers: [{name: Link, value: <https://example.com/limits>; rel=help}, {name: X-Reason, value: busy}]
  - name: unavailable
    match: {path: /unavailable}
    limits: *one
    deny_status: 503
  - name: teams
    match: {path: /teams}
    key: [header:X-Team]
    require_key: true
    limits: *one
  - name: users
    match: {path: /users}
    key: ["jwt:sub"]
    limits: *one
`

const pageOrigin = "https://page.example"

// reply is a response with its body read.
type reply struct {
	*http.Response
	body string
}

func fetch(t *testing.T, method, url string, header ...string) reply {
	t.Helper()
	req, err := http.NewRequest(method, url, nil)
	if err != nil {
		t.Fatal(err)
	}
	for pair := range slices.Chunk(header, 2) {
		req.Header.Set(pair[0], pair[1])
	}
	resp, err := harness.Client.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return reply{resp, string(body)}
}

// want checks the status, and that each header has one line with the given text in it.
func (r reply) want(t *testing.T, status int, header ...string) {
	t.Helper()
	if r.StatusCode != status {
		t.Errorf("%s %s: status %d, want %d", r.Request.Method, r.Request.URL.Path, r.StatusCode, status)
	}
	for pair := range slices.Chunk(header, 2) {
		if lines := r.Header.Values(pair[0]); len(lines) != 1 || !strings.Contains(lines[0], pair[1]) {
			t.Errorf("%s %s: %s is %q, want one line with %q", r.Request.Method, r.Request.URL.Path, pair[0], lines, pair[1])
		}
	}
}

// wantMessage checks that error.message, which SDKs show, contains text.
func (r reply) wantMessage(t *testing.T, text string) {
	t.Helper()
	var body struct{ Error struct{ Message string } }
	err := json.Unmarshal([]byte(r.body), &body)
	if err != nil || !strings.Contains(body.Error.Message, text) {
		t.Errorf("%s %s: the body is %.500q, want %q in error.message", r.Request.Method, r.Request.URL.Path, r.body, text)
	}
}

// Each gateway passes on as much of a refusal as the page on gateways says.
func TestGatewaysPassRefusalsOn(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	for _, g := range harness.Gateways {
		t.Run(g.Name, func(t *testing.T) {
			t.Parallel()
			var served atomic.Int64
			app := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				served.Add(1)
				w.Header().Set("Access-Control-Allow-Origin", pageOrigin)
				w.Header().Set("Access-Control-Expose-Headers", "X-Own")
				w.Header().Set("Vary", "Accept")
			}))
			defer app.Close()
			addr, _ := startBehind(t, &g, refusing, app.Listener.Addr().String())
			send := func(method, path string, header ...string) reply {
				return fetch(t, method, "http://"+addr+path, append([]string{"Origin", pageOrigin}, header...)...)
			}
			cors := []string{
				"Access-Control-Allow-Origin", pageOrigin, "Access-Control-Allow-Credentials", "true",
				"Access-Control-Expose-Headers", "Retry-After", "Vary", "Origin", "Cache-Control", "no-store",
			}

			paths := []string{"/plain/a.html", "/custom/a", "/unavailable"}
			for _, path := range paths {
				admitted := send("GET", path)
				admitted.want(t, 200, "Access-Control-Allow-Origin", pageOrigin)
				lists := strings.Join(slices.Concat(admitted.Header["Access-Control-Expose-Headers"], admitted.Header["Vary"]), ", ")
				for item, want := range map[string]bool{"X-Own": true, "Accept": true, "RateLimit": !g.Verbatim, "Origin": !g.Verbatim} {
					if strings.Contains(lists, item) != want {
						t.Errorf("admitted: Access-Control-Expose-Headers and Vary are %q; want %s in them: %t", lists, item, want)
					}
				}
			}

			plain := send("GET", "/plain/a.html")
			plain.want(t, 429, append(cors, "Content-Type", "application/problem+json", "Retry-After", "", "RateLimit", "r=0")...)
			plain.want(t, 429, "X-Should-Retry", "false")
			plain.wantMessage(t, "limit exceeded: plain; try again in ")
			if !strings.Contains(plain.body, `"status":429`) {
				t.Errorf("the default body is %q", plain.body)
			}
			if got := send("GET", "/plain/a.html", "Origin", "https://other.example").Header["Access-Control-Allow-Origin"]; got != nil {
				t.Errorf("another origin is granted %q", got)
			}

			custom := send("GET", "/custom/a")
			custom.want(t, 429, append(cors, "Content-Type", "text/html; charset=utf-8", "Link", "rel=help")...)
			if custom.body != `<p>Slow down, $uri "friend"</p>` {
				t.Errorf("the policy's body is %q", custom.body)
			}
			if g.Name != "nginx" { // passes on only the headers that its file names
				custom.want(t, 429, "X-Reason", "busy")
			}

			keyless := send("GET", "/teams")
			keyless.want(t, 400, cors...)
			keyless.wantMessage(t, "X-Team")

			unavailable := 503
			if g.Name == "nginx" {
				unavailable = 429
			}
			send("GET", "/unavailable").want(t, unavailable, cors...)
			send("GET", "/users", "Authorization", "Bearer a.b.c").want(t, 401, append(cors, "WWW-Authenticate", "invalid_token")...)

			preflightStatus := 204
			grpcStatus := 200
			if g.Verbatim {
				preflightStatus = 429
				grpcStatus = 429
			}
			send("OPTIONS", "/plain/a.html", "Access-Control-Request-Method", "PUT", "Access-Control-Request-Headers", "x-api-key").
				want(t, preflightStatus, append(cors, "Access-Control-Allow-Methods", "PUT", "Access-Control-Allow-Headers", "x-api-key", "Access-Control-Max-Age", "0")...)
			send("POST", "/custom/a", "Content-Type", "application/grpc-web+proto").
				want(t, grpcStatus, append(cors, "Content-Type", "application/grpc-web+proto", "Grpc-Status", "8", "Grpc-Message", "")...)

			if got := served.Load(); got != int64(len(paths)) {
				t.Errorf("the application served %d requests, want %d", got, len(paths))
			}
		})
	}
}

// A 503 of on_unreachable: deny is a denial. No recipe may take it for an outage and fail open.
func TestGatewaysDoNotAdmitUndecidedDenials(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	// A client node without a cluster can reach no owner.
	config := `
cluster: {role: client, join: ["` + testkit.FreeAddr(t) + `"]}
http: {cors_origins: [https://page.example]}
policies: [{name: all, match: {path: /**}, on_unreachable: deny, limits: [{algorithm: sliding_log, rate: 1/h}]}]
`
	for _, g := range harness.Gateways {
		t.Run(g.Name, func(t *testing.T) {
			t.Parallel()
			program := harness.Find(t, g.Name)
			var served atomic.Int64
			limiter := harness.Start(t, harness.Setup{Name: g.Name, Args: []string{"--config", harness.TempFile(t, config)}})
			addr := g.Start(t, program, harness.Application(t, &served, ""), limiter.HTTP, harness.Unchanged)
			denial := fetch(t, "GET", "http://"+addr, "Origin", pageOrigin)
			denial.want(t, 503, "Content-Type", "application/problem+json", "Retry-After", "", "Access-Control-Allow-Origin", pageOrigin)
			denial.wantMessage(t, "the capacity to count is reduced")
			if served.Load() != 0 || !strings.Contains(denial.body, `"status":503`) {
				t.Errorf("served %d times, body %q", served.Load(), denial.body)
			}
		})
	}
}
