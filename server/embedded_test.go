package server

import (
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/config"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/policy"
)

const adminToken = "a-token-that-is-long-enough"

func serve(h http.Handler, method, target string, headers ...string) *httptest.ResponseRecorder {
	r := httptest.NewRequest(method, target, nil)
	for i := 0; i < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	return w
}

func rewrite(t *testing.T, o Options, text string) {
	t.Helper()
	if err := os.WriteFile(o.File, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

func perHour(n int) string {
	return fmt.Sprintf("policies: [{name: api, limits: [{algorithm: sliding_log, rate: %d/h}]}]\n", n)
}

func TestHandlerServesTheWholeAPI(t *testing.T) {
	t.Parallel()
	o := testOptions(t, "http: {auth_tokens: ["+adminToken+"]}\n"+perHour(5))
	o.NoListen = true
	o.Profiler = http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})
	s := startWith(t, o)
	if s.URL() != "" || s.AdminURL() != "" {
		t.Errorf("listening on %q and %q", s.URL(), s.AdminURL())
	}
	mounted := http.StripPrefix("/limits", s.Handler())
	for call, admin := range map[string]bool{
		"GET /livez": false, "GET /readyz": false, "GET /metrics": false, "GET /v1/cluster": false, "GET /v1/keys/api/k": false,
		"GET /v1/overrides": true, "DELETE /v1/keys/api/k": true, "GET /debug/pprof/": true, "GET /debug/pprof/heap": true,
	} {
		method, path, _ := strings.Cut(call, " ")
		if w := serve(mounted, method, "/limits"+path, "Authorization", "Bearer "+adminToken); w.Code != http.StatusOK {
			t.Errorf("%s: %d %s", call, w.Code, w.Body)
		}
		if w := serve(mounted, method, "/limits"+path); (w.Code == http.StatusUnauthorized) != admin {
			t.Errorf("%s without a token: %d", call, w.Code)
		}
	}
}

// The server's own loopback listener needs no token, but Handler may be mounted anywhere.
func TestHandlerNeverOpensAdministration(t *testing.T) {
	t.Parallel()
	o := testOptions(t, "")
	s := startWith(t, o)
	const reset = "/v1/keys/default/k"
	if got := ask(t, newTestClient(t, nil), http.MethodDelete, s.URL()+reset, "").StatusCode; got != http.StatusOK {
		t.Errorf("on the listener: %d", got)
	}
	if w := serve(s.Handler(), http.MethodDelete, "http://localhost"+reset); w.Code != http.StatusForbidden {
		t.Errorf("on the handler: %d", w.Code)
	}
	rewrite(t, o, "http: {auth_tokens: ["+adminToken+"]}")
	if err := s.Reload(t.Context(), "test"); err != nil {
		t.Fatal(err)
	}
	if w := serve(s.Handler(), http.MethodDelete, reset, "Authorization", "Bearer "+adminToken); w.Code != http.StatusOK {
		t.Errorf("with a reloaded token: %d", w.Code)
	}
}

func TestNothingIsRegisteredGlobally(t *testing.T) {
	t.Parallel()
	s := startWith(t, testOptions(t, ""))
	if w := serve(http.DefaultServeMux, http.MethodGet, "/debug/pprof/"); w.Code != http.StatusNotFound {
		t.Errorf("the default mux serves profiles: %d", w.Code)
	}
	if got := ask(t, newTestClient(t, nil), http.MethodGet, s.URL()+"/debug/pprof/", "").StatusCode; got != http.StatusNotFound {
		t.Errorf("profiles without Options.Profiler: %d", got)
	}
}

func TestMiddlewareFollowsTheFile(t *testing.T) {
	t.Parallel()
	const settings = "http: {trusted_proxies: [192.0.2.1], headers: [x], retry_after: date}\n"
	o := testOptions(t, settings+perHour(1))
	s := startWith(t, o)
	app := s.Middleware()(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	from := func(ip string) *httptest.ResponseRecorder {
		return serve(app, http.MethodGet, "/", "X-Forwarded-For", ip)
	}
	if a, b := from("203.0.113.1"), from("203.0.113.2"); a.Code != http.StatusOK || b.Code != http.StatusOK {
		t.Fatalf("first requests of two clients: %d %s, %d", a.Code, a.Body, b.Code)
	}
	w := from("203.0.113.1")
	if _, err := http.ParseTime(w.Header().Get("Retry-After")); err != nil || w.Code != http.StatusTooManyRequests ||
		w.Header().Get("X-RateLimit-Limit") != "1" || w.Header().Get("RateLimit") != "" {
		t.Errorf("second request: %d %v", w.Code, w.Header())
	}
	if page := serve(s.Handler(), http.MethodGet, "/metrics").Body.String(); !strings.Contains(page, `{policy="api",result="denied",source="owner"} 1`) {
		t.Errorf("the denial is not in the metrics:\n%s", page)
	}
	rewrite(t, o, settings+perHour(7))
	testkit.Eventually(t, "the new limit applies", func() bool { return from("203.0.113.3").Header().Get("X-RateLimit-Limit") == "7" })
}

func TestReloadReturnsErrorsAndKeepsPoliciesFromCode(t *testing.T) {
	t.Parallel()
	o := testOptions(t, perHour(1))
	var err error
	o.Policies, err = policy.NewSet(policy.Default())
	if err != nil {
		t.Fatal(err)
	}
	s := startWith(t, o)
	rewrite(t, o, "polices: []")
	if err := s.Reload(t.Context(), "test"); !errors.As(err, new(*config.Faults)) {
		t.Errorf("an invalid file: %v", err)
	}
	rewrite(t, o, perHour(2))
	if err := s.Reload(t.Context(), "test"); err != nil || s.Node().Policies() != o.Policies {
		t.Errorf("%v, policies %v", err, s.Node().Policies().Names())
	}
	if err := errors.Join(s.Close(), s.Close(), s.Drain()); err != nil {
		t.Error(err)
	}
	if err := s.Reload(t.Context(), "test"); !errors.Is(err, murmurate.ErrClosed) {
		t.Errorf("after Close: %v", err)
	}
}

// joining starts a server whose only seed never answers, and returns its URL at once.
func joining(t *testing.T) (url string, started <-chan *Server) {
	t.Helper()
	o := testOptions(t, "cluster: {join: ['127.0.0.1:1']}")
	free := testkit.FreeAddr(t)
	o.Settings["http.listen"] = free
	result := make(chan *Server, 1)
	go func() {
		s, err := Start(t.Context(), o)
		if err != nil {
			t.Error(err)
		}
		result <- s
	}()
	return "http://" + free, result
}

func TestProbesAnswerWhileJoining(t *testing.T) {
	testkit.FullOnly(t)
	url, started := joining(t)
	client := newTestClient(t, nil)
	get := func(path string) string {
		response, err := client.Get(url + path)
		if err != nil {
			return err.Error()
		}
		defer response.Body.Close()
		text, _ := io.ReadAll(response.Body)
		return fmt.Sprint(response.StatusCode, " ", response.Header.Get("Content-Type"), " ", string(text))
	}
	var live string
	testkit.Eventually(t, "/livez answers", func() bool { live = get("/livez"); return strings.HasPrefix(live, "200") })
	if got := get("/readyz"); !strings.HasPrefix(got, "503 application/problem+json") || !strings.Contains(got, "starting") {
		t.Errorf("/readyz while joining: %s", got)
	}
	if got := get("/v1/keys/default/k"); !strings.HasPrefix(got, "200") { // waits for the node
		t.Errorf("a request while joining: %s", got)
	}
	if got := get("/livez"); got != live {
		t.Errorf("/livez is %q, and was %q while joining", got, live)
	}
	if s := <-started; s != nil {
		s.Close()
	}
}

func TestFailedStartReleasesItsListeners(t *testing.T) {
	t.Parallel()
	taken := startWith(t, testOptions(t, ""))
	for setting, addr := range map[string]net.Addr{"http.admin_listen": taken.http.Addr(), "cluster.peer": taken.Node().PeerAddr()} {
		o := testOptions(t, "")
		o.Settings[setting] = addr.String()
		// TestMain fails if the goroutine of the first listener remains.
		if _, err := Start(t.Context(), o); err == nil || !strings.Contains(err.Error(), addr.String()) {
			t.Errorf("%s in use: %v", setting, err)
		}
	}
}

func TestShutdownDelayKeepsAQuietNodeServing(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	const delay = 2 * time.Second
	s := startTestServer(t, "  shutdown_delay: "+delay.String())
	client := newTestClient(t, nil)
	began := time.Now()
	closed := make(chan error, 1)
	go func() { closed <- s.Close() }()
	testkit.Eventually(t, "the node is not ready", func() bool { return !s.Readiness().Ready })
	time.Sleep(delay / 2) // without the delay, a quiet node is gone by now
	for path, want := range map[string]int{"/readyz": 503, "/livez": 200, "/v1/keys/default/k": 200} {
		if got := ask(t, client, http.MethodGet, s.URL()+path, "").StatusCode; got != want {
			t.Errorf("%s: status %d, want %d", path, got, want)
		}
	}
	if err := <-closed; err != nil || time.Since(began) < delay {
		t.Errorf("closed after %v: %v", time.Since(began), err)
	}
}
