package httpapi

import (
	"bytes"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/httpapi/response"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/policy"
)

const (
	appOrigin        = "https://app.example.com"
	allowCredentials = "Access-Control-Allow-Credentials"
	allowMethods     = "Access-Control-Allow-Methods"
)

var appOnly = []string{"HTTPS://app.example.com:443"}

func TestCORSOnRefusals(t *testing.T) {
	t.Parallel()
	refusals := map[int]Node{
		429: denying(t, 0, policy.Denial{}), 403: denying(t, 403, policy.Denial{}),
		503: unreachable(t), 401: badToken(t), 400: badAttribute(t),
	}
	for _, c := range []struct {
		origins                  []string
		origin, allowed, cookies string
	}{
		{appOnly, appOrigin, appOrigin, "true"},
		{appOnly, "http://app.example.com", "", ""},
		{appOnly, appOrigin + ".evil.test", "", ""},
		{appOnly, appOrigin + ":8443", "", ""},
		{appOnly, "null", "", ""},
		{appOnly, "*", "", ""},
		{[]string{"*"}, appOrigin, "*", ""},
		{[]string{"*", appOrigin}, appOrigin, appOrigin, "true"},
		{[]string{"*", appOrigin}, "https://other.test", "*", ""},
		{nil, appOrigin, "", ""},
	} {
		vary := ""
		exposed := ""
		if c.origins != nil {
			vary = "Origin"
		}
		if c.allowed != "" {
			exposed = response.RefusalHeaders
		}
		for _, door := range frontDoors {
			for status, node := range refusals {
				wantResponse(t, door.name+" for "+c.origin, door.send(node, c.origins, "GET", "/a", "Origin", c.origin), status,
					response.AllowOrigin, c.allowed, allowCredentials, c.cookies, response.ExposeHeaders, exposed, "Vary", vary, allowMethods, "")
			}
		}
	}
}

func TestCORSOnAdmissions(t *testing.T) {
	t.Parallel()
	limited := newFake(t, policy.Policy{Name: "api", Match: policy.Match{Path: "/a"}, Limits: bucket("", 5)})
	for _, door := range frontDoors {
		wantResponse(t, door.name, door.send(limited, appOnly, "GET", "/a", "Origin", appOrigin), 200,
			response.AllowOrigin, "", allowCredentials, "", response.ExposeHeaders, response.LimitHeaders, "Vary", "Origin")
		wantResponse(t, door.name+", other origin", door.send(limited, appOnly, "GET", "/a", "Origin", "https://other.test"), 200,
			response.AllowOrigin, "", response.ExposeHeaders, "", "Vary", "Origin")
		wantResponse(t, door.name+", no origin", door.send(limited, appOnly, "GET", "/a"), 200, response.ExposeHeaders, "", "Vary", "Origin")
		wantResponse(t, door.name+", no limit", door.send(limited, appOnly, "GET", "/b", "Origin", appOrigin), 200, response.ExposeHeaders, "", "Vary", "")
	}
}

func TestCORSExposesEveryHeaderOfADenial(t *testing.T) {
	t.Parallel()
	node := denying(t, 503, policy.Denial{Headers: []policy.Field{{Name: "x-plan", Value: "free"}}})
	api := New(Options{Node: node, Fields: Fields{Dialects: []Dialect{IETF, Legacy, X}}, CORSOrigins: appOnly})
	h := serve(api.Public(), "POST", "/gateway/a", "", "Origin", appOrigin, deny5xxHeader, "429", "Content-Type", "application/grpc-web").Header()
	readable := append(strings.Split(strings.ToLower(h.Get(response.ExposeHeaders)), ", "), "cache-control", "content-type", "content-length")
	for name := range h {
		if name != "Vary" && !strings.HasPrefix(name, "Access-Control-") && !slices.Contains(readable, strings.ToLower(name)) {
			t.Errorf("%s is not exposed", name)
		}
	}
}

func TestDeniedPreflight(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name          string
		origins       []string
		method, names string
		approved      bool
	}{
		{"named origin", appOnly, "DELETE", "authorization,x-api-key", true},
		{"no headers", appOnly, "PUT", "", true},
		{"any origin, POST", []string{"*"}, "POST", "content-type", true},
		{"any origin, DELETE", []string{"*"}, "DELETE", "", false},
		{"other origin", []string{"https://other.test"}, "GET", "authorization", false},
		{"no setting", nil, "GET", "authorization", false},
		{"plain OPTIONS", appOnly, "", "", false},
		{"too long to repeat", appOnly, "GET", strings.Repeat("a", response.MaxEchoBytes), false},
		{"not header names", appOnly, "GET", `"a"`, false},
	} {
		for _, door := range frontDoors {
			w := door.send(denying(t, 0, policy.Denial{}), c.origins, "OPTIONS", "/a",
				"Origin", appOrigin, response.RequestMethod, c.method, "Access-Control-Request-Headers", c.names)
			what := door.name + ", " + c.name
			status := http.StatusTooManyRequests
			if !c.approved {
				wantResponse(t, what, w, status, allowMethods, "")
				continue
			}
			if !door.gateway { // a gateway would admit a 204
				status = http.StatusNoContent
			}
			wantResponse(t, what, w, status, allowMethods, c.method, "Access-Control-Allow-Headers", c.names,
				"Access-Control-Max-Age", "0", "Cache-Control", "no-store")
		}
	}
	reached := http.HandlerFunc(func(http.ResponseWriter, *http.Request) { t.Error("a denied preflight reached a handler") })
	h := Middleware(denying(t, 0, policy.Denial{}), ByHost(), WithCORS(appOrigin), WithDenied(reached))(reached)
	wantResponse(t, "WithDenied", serve(h, "OPTIONS", "/", "", "Origin", appOrigin, response.RequestMethod, "PUT"), 204)
}

// ownCORS is an application's CORS layer, which overwrites the headers that it uses.
func ownCORS(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set(response.AllowOrigin, r.Header.Get("Origin"))
		w.Header().Set(allowCredentials, "true")
		w.Header().Set(response.ExposeHeaders, "X-Own")
		w.Header().Set("Vary", "Accept")
		next.ServeHTTP(w, r)
	})
}

func TestCORSBesideTheApplicationsLayer(t *testing.T) {
	t.Parallel()
	handlers := map[string]http.HandlerFunc{
		"nothing":     nothing,
		"Write":       func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte("a")) },
		"WriteHeader": func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusOK) },
		"Flush":       func(w http.ResponseWriter, _ *http.Request) { w.(http.Flusher).Flush() },
		"ReadFrom":    func(w http.ResponseWriter, _ *http.Request) { _, _ = io.CopyN(w, strings.NewReader("a"), 1) },
	}
	for _, origins := range [][]string{appOnly, {"*"}} {
		admits := Middleware(newFake(t), ByHost(), WithCORS(origins...))
		for name, next := range handlers {
			for place, h := range map[string]http.Handler{
				"outside": ownCORS(admits(next)), "inside": admits(ownCORS(next)), "inside two": admits(admits(ownCORS(next))),
			} {
				wantResponse(t, place+", "+name, serve(h, "GET", "/", "", "Origin", appOrigin), 200,
					response.AllowOrigin, appOrigin, allowCredentials, "true", response.ExposeHeaders, "X-Own, "+response.LimitHeaders, "Vary", "Accept, Origin")
			}
		}
		denies := Middleware(denying(t, 0, policy.Denial{}), ByHost(), WithCORS(origins...))
		wantResponse(t, "denied", serve(ownCORS(denies(nothing)), "GET", "/", "", "Origin", appOrigin), 429,
			response.AllowOrigin, appOrigin, allowCredentials, "true", response.ExposeHeaders, "X-Own, "+response.RefusalHeaders, "Vary", "Accept, Origin")
	}
}

// WebSocket requests have an Origin, so their handlers get the wrapped writer.
func TestCORSKeepsHijacking(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(Middleware(newFake(t), ByHost(), WithCORS(appOrigin))(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		conn, _, err := w.(http.Hijacker).Hijack()
		if err != nil {
			t.Error(err)
			return
		}
		defer conn.Close()
		_, _ = io.WriteString(conn, "HTTP/1.1 418 Hijacked\r\nContent-Length: 0\r\n\r\n")
	})))
	defer server.Close()
	r, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, server.URL, nil)
	r.Header.Set("Origin", appOrigin)
	resp, err := server.Client().Do(r)
	testkit.Must(t, err)
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusTeapot {
		t.Errorf("status %d", resp.StatusCode)
	}
}

func TestCORSOpensNoOtherRoute(t *testing.T) {
	t.Parallel()
	a := New(Options{Node: denying(t, 0, policy.Denial{}), CORSOrigins: []string{"*", appOrigin}, OpenAdmin: true})
	for _, r := range a.Routes() {
		if r.Method == AnyMethod {
			continue
		}
		for _, method := range []string{r.Method, http.MethodOptions} {
			w := serve(a.Handler(), method, r.Path, `{"key":"a"}`, "Origin", appOrigin, "Sec-Fetch-Site", "cross-site", response.RequestMethod, r.Method)
			if w.Header().Get(response.AllowOrigin) != "" || (method != http.MethodGet && w.Code != 403 && w.Code != 405) {
				t.Errorf("%s %s: status %d, headers %v", method, r.Path, w.Code, w.Header())
			}
		}
	}
}

func TestInvalidCORSOrigin(t *testing.T) {
	t.Parallel()
	origins := []string{"https://other.test", appOrigin + "/"}
	w := serve(Middleware(newFake(t), ByHost(), WithCORS(origins...))(nothing), "GET", "/", "")
	wantProblem(t, w, http.StatusInternalServerError, "", "WithCORS: origin 2: an origin ends after its host and port: write "+appOrigin)

	var log bytes.Buffer
	a := New(Options{Node: denying(t, 0, policy.Denial{}), CORSOrigins: origins, Logger: slog.New(slog.NewTextHandler(&log, nil))})
	wantResponse(t, "gateway", serve(a.Public(), "GET", "/gateway", "", "Origin", appOrigin), 429, response.AllowOrigin, "")
	if !strings.Contains(log.String(), "origin 2") {
		t.Errorf("logged %q", &log)
	}
}
