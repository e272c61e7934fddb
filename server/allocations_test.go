package server

import (
	"bytes"
	"io"
	"math"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/httpapi"
	"github.com/murmurate/murmurate/httpapi/wire"
	"github.com/murmurate/murmurate/internal/base/race"
	"github.com/murmurate/murmurate/policy"
)

// headOnly is a ResponseWriter that drops the body.
type headOnly struct {
	header http.Header
	status int
}

func (w *headOnly) Header() http.Header         { return w.header }
func (w *headOnly) Write(p []byte) (int, error) { return len(p), nil }
func (w *headOnly) WriteHeader(status int)      { w.status = status }

// hotRequest is a kind of request that users pay for on every one of theirs.
type hotRequest struct {
	name        string
	handler     http.Handler
	path        string
	contentType string
	body        string
	status      int
	allocations float64
}

const hotPolicies = `policies:
- {name: api, match: {paths: [/, /orders]}, limits: [{algorithm: sliding_window, rate: 1000000000/h}]}
- {name: ip, match: {path: /ip}, key: [ip], limits: [{algorithm: token_bucket, rate: 1000000000/h}]}
- {name: header, match: {path: /header}, key: ["header:X-Api-Key"], limits: [{algorithm: token_bucket, rate: 1000000000/h}]}
- {name: once, match: {path: /once}, limits: [{algorithm: token_bucket, rate: 1/h}]}
`

// hotRequests starts a server with default settings.
func hotRequests(tb testing.TB) []hotRequest { return hotRequestsOf(tb, hotPolicies) }

// hotRequestsOf starts a server with a configuration that includes hotPolicies.
func hotRequestsOf(tb testing.TB, text string) []hotRequest {
	tb.Helper()
	s, err := Start(tb.Context(), testOptions(tb, text))
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() { s.Close() })
	const check = `{"policy":"api","key":"user:42"}`
	app := http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})
	byHeader := httpapi.Middleware(s.node, httpapi.ByHeader("X-Api-Key"))(app)
	byAddress := s.Middleware()(app)
	api := s.Handler()
	call := (&wire.Call{Op: wire.Check, Request: policy.Request{Policy: "api", Key: "user:42"}}).Encode()
	calls := make([][]byte, 100)
	for i := range calls {
		calls[i] = call
	}
	const described = `"request":{"method":"GET","host":"api.example.com","path":"/header","peer":"192.0.2.1",` +
		`"headers":[["host"],["user-agent"],["accept"],["x-api-key","secret"]]}`
	const byPolicy = `{` + described + `}`
	const byRate = `{"rate":"1000000000/h","name":"GET /header\nshop","key":"user:42",` + described + `}`
	admissions := func(call string) string { return `{"admissions":[` + strings.Repeat(call+",", 15) + call + "]}" }
	return []hotRequest{
		{"admission by policy", api, "/v1/admit", "application/json", byPolicy, 200, 28},
		{"admission by rate", api, "/v1/admit", "application/json", byRate, 200, 27},
		{"16 admissions by policy", api, "/v1/admit/batch", "application/json", admissions(byPolicy), 200, 395},
		{"16 admissions by rate", api, "/v1/admit/batch", "application/json", admissions(byRate), 200, 364},
		{"middleware by header", byHeader, "/orders", "", "", 200, 6},
		{"middleware by address", byAddress, "/orders", "", "", 200, 6},
		{"middleware, policy by address", byAddress, "/ip", "", "", 200, 8},
		{"middleware, policy by header", byAddress, "/header", "", "", 200, 8},
		{"middleware, denied", byAddress, "/once", "", "", 429, 17},
		{"gateway", api, "/gateway/orders", "", "", 200, 6},
		{"gateway without a path", api, "/gateway", "", "", 200, 6},
		{"gateway, denied", api, "/gateway/once", "", "", 429, 17},
		{"check", api, "/v1/check", "application/json", check, 200, 6},
		{"batch of 100", api, "/v1/check/batch", "application/json", `{"checks":[` + strings.Repeat(check+",", 99) + check + "]}", 200, 105},
		{"client batch of 100", api, "/v1/check/batch", wire.MediaType, string(wire.EncodeBatch(calls)), 200, 209},
	}
}

// start returns a function that serves the request. It reuses the Request and the
// ResponseWriter, so that only the handler allocates.
func (h *hotRequest) start(tb testing.TB) (serve func()) {
	tb.Helper()
	w := &headOnly{header: http.Header{}}
	content := []byte(h.body)
	body := new(bytes.Reader)
	r := httptest.NewRequest(http.MethodPost, h.path, strings.NewReader(h.body))
	r.Body = io.NopCloser(body)
	r.Header.Set("X-Api-Key", "secret")
	r.Header.Set("Content-Type", h.contentType)
	serve = func() {
		body.Reset(content)
		clear(w.header)
		w.status = http.StatusOK
		h.handler.ServeHTTP(w, r)
	}
	serve() // uses up a limit of 1
	serve()
	if w.status != h.status {
		tb.Fatalf("status %d, want %d", w.status, h.status)
	}
	return serve
}

func TestAllocationsPerRequest(t *testing.T) {
	if race.Enabled {
		t.Skip("the race detector allocates, and empties pools")
	}
	for _, h := range hotRequests(t) {
		t.Run(h.name, func(t *testing.T) {
			// The count includes the node's background work, which can only add to it.
			serve := h.start(t)
			got := math.Inf(1)
			for range 5 {
				got = min(got, testing.AllocsPerRun(20, serve))
			}
			if got > h.allocations {
				t.Errorf("%v allocations, want at most %v", got, h.allocations)
			}
		})
	}
}

func BenchmarkHotRequests(b *testing.B) {
	for _, h := range hotRequests(b) {
		b.Run(h.name, func(b *testing.B) {
			serve := h.start(b)
			b.ReportAllocs()
			for b.Loop() {
				serve()
			}
		})
	}
}
