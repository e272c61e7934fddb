package server

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/observe/tracing/tracingtest"
)

const tracedPolicies = `
policies:
  - {name: api, match: {path: /v1/**}, key: [header:X-Api-Key], limits: [{algorithm: sliding_log, rate: 1/h}]}
  - {name: trial, match: {path: /trial}, shadow: true, limits: [{algorithm: sliding_log, rate: 1/h}]}
  - {name: tokens, match: {path: /tokens}, limits: [{algorithm: token_bucket, rate: 100/h}]}
  - {name: slots, match: {path: /slots}, limits: [{algorithm: concurrency, count: 1}]}
`

func TestSpans(t *testing.T) {
	t.Parallel()
	const token = "hunter2-is-the-admin-token"
	collector, url := tracingtest.Start(t)
	s := startWith(t, testOptions(t, "tracing: {endpoint: '"+url+"'}\nhttp: {auth_tokens: ["+token+"], admin_listen: '127.0.0.1:0'}"+tracedPolicies))
	embedded := httptest.NewServer(http.StripPrefix("/limits", s.Handler()))
	defer embedded.Close()
	client := newTestClient(t, nil)

	var issued struct{ Receipt, Lease string }
	secrets := []string{"hunter2", "HUNTER2", "127.0.0.1"}
	want := make(map[string]string) // by trace ID
	for i, test := range []struct{ base, request, body, span string }{
		{s.URL(), "POST /v1/check", `{"policy":"api","key":"hunter2"}`, "POST /v1/check 200 api allowed owner"},
		{s.URL(), "POST /v1/check", `{"policy":"api","key":"hunter2"}`, "POST /v1/check 429 api denied owner"},
		{s.URL(), "POST /v1/check", `{"policy":"trial","key":"hunter2"}`, "POST /v1/check 200 trial allowed owner"},
		{s.URL(), "POST /v1/check", `{"policy":"trial","key":"hunter2"}`, "POST /v1/check 200 trial shadow_denied owner"},
		{s.URL(), "POST /v1/check", `{"policy":"hunter2","key":"k"}`, "POST /v1/check 404"},
		{s.URL(), "POST /v1/check", `{"key":"k","limit":{"name":"hunter2","algorithm":"token_bucket","rate":"5/s"}}`, "POST /v1/check 200 inline allowed owner"},
		{s.URL(), "POST /v1/check/batch", `{"checks":[{"policy":"tokens","key":"hunter2"},{"policy":"api","key":"hunter2"}]}`, "POST /v1/check/batch 200 api denied owner"},
		{s.URL(), "POST /v1/check", `{"policy":"tokens","key":"hunter2","receipt":true}`, "POST /v1/check 200 tokens allowed owner"},
		{s.URL(), "POST /v1/settle", `{"receipt":"RECEIPT","cost":3}`, "POST /v1/settle 200"},
		{s.URL(), "POST /v1/acquire", `{"policy":"slots","key":"hunter2"}`, "POST /v1/acquire 200 slots allowed owner"},
		{s.URL(), "POST /v1/release", `{"lease":"LEASE"}`, "POST /v1/release 200"},
		{s.URL(), "GET /gateway/v1/users/hunter2?key=hunter2", "", "GET /gateway/* 429 api denied owner"},
		{s.URL(), "HUNTER2 /gateway/other", "", "HTTP /gateway/* 200 allowed none"},
		{s.URL(), "GET /v1/keys/api/hunter2", "", "GET /v1/keys/{policy}/{key...} 200"},
		{s.URL(), "GET /hunter2", "", "GET 404"},
		{s.URL(), "GET /", "", "GET / 200"},
		{s.URL(), "GET /livez", "", ""},
		{s.URL(), "GET /metrics", "", ""},
		{s.AdminURL(), "DELETE /v1/keys/api/hunter2", "", "DELETE /v1/keys/{policy}/{key...} 200"},
		{s.AdminURL(), "PUT /v1/overrides/api/hunter2", `{"unlimited":true}`, "PUT /v1/overrides/{policy}/{key...} 200"},
		{embedded.URL + "/limits", "POST /v1/check", `{"policy":"tokens","key":"hunter2"}`, "POST /v1/check 200 tokens allowed owner"},
	} {
		method, path, _ := strings.Cut(test.request, " ")
		body := strings.NewReplacer("RECEIPT", issued.Receipt, "LEASE", issued.Lease).Replace(test.body)
		r, _ := http.NewRequest(method, test.base+path, strings.NewReader(body))
		id := fmt.Sprintf("%032x", i+1)
		r.Header = http.Header{
			"Traceparent": {"00-" + id + "-b7ad6b7169203331-01"}, "Baggage": {"user=hunter2"},
			"Authorization": {"Bearer " + token}, "X-Api-Key": {"hunter2"}, "User-Agent": {"hunter2"},
		}
		resp, err := client.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		answer, _ := io.ReadAll(resp.Body)
		resp.Body.Close()
		json.Unmarshal(answer, &issued)
		if test.span != "" {
			want[id] = test.span
		}
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}

	spans := collector.Spans()
	if len(spans) != len(want) {
		t.Errorf("%d spans, want %d", len(spans), len(want))
	}
	for _, span := range spans {
		a := span.Attributes
		got := strings.Join(strings.Fields(fmt.Sprintln(span.Name, a["http.response.status_code"], a["murmurate.policy"], a["murmurate.result"], a["murmurate.source"])), " ")
		if got != want[span.TraceID] {
			t.Errorf("got the span %q, want %q", got, want[span.TraceID])
		}
		if !span.Server || span.Failed || span.ParentID != "b7ad6b7169203331" || a["service.name"] != "murmurate" || a["service.instance.id"] != s.node.Name() {
			t.Errorf("got %+v", span)
		}
	}
	for _, secret := range append(secrets, issued.Receipt, issued.Lease) {
		if strings.Contains(collector.Raw(), secret) {
			t.Errorf("the spans contain %q", secret)
		}
	}
}

func TestTracingOffAddsNoWrapper(t *testing.T) {
	t.Parallel()
	_, url := tracingtest.Start(t)
	for name, env := range map[string][]string{
		"by default":          {},
		"by the setting":      {"OTEL_EXPORTER_OTLP_ENDPOINT=" + url, "MURMURATE_TRACING_ENDPOINT=none"},
		"by a wrong variable": {"OTEL_EXPORTER_OTLP_ENDPOINT=" + url, "OTEL_EXPORTER_OTLP_PROTOCOL=grpc"},
	} {
		o := testOptions(t, "")
		o.Env = env
		o.NoListen = true
		s := startWith(t, o)
		api := http.NewServeMux()
		if _, bare := s.apiNode().(*murmurate.Node); !bare || s.traced(api) != http.Handler(api) {
			t.Errorf("off %s: the node or the API is wrapped", name)
		}
	}
}

func TestOnlyServerLinksOpenTelemetry(t *testing.T) {
	t.Parallel()
	for packages, forbidden := range map[string]string{".. ../httpapi ../config": "opentelemetry|grpc", ".": "grpc"} {
		testkit.DependOnRepository(t)
		linked, err := exec.Command("go", append([]string{"list", "-deps"}, strings.Fields(packages)...)...).Output()
		if found := regexp.MustCompile(".*(" + forbidden + ").*").Find(linked); err != nil || found != nil {
			t.Errorf("%s link %s, %v", packages, found, err)
		}
	}
}

// reusedWriter keeps the recorder's allocations out of the benchmark.
type reusedWriter struct{ header http.Header }

func (w reusedWriter) Header() http.Header         { return w.header }
func (w reusedWriter) WriteHeader(int)             {}
func (w reusedWriter) Write(p []byte) (int, error) { return len(p), nil }

// BenchmarkTracing measures POST /v1/check without a network. "bare" is the API as package
// httpapi makes it. "sampled" includes the export and a collector that discards it.
func BenchmarkTracing(b *testing.B) {
	collector := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { io.Copy(io.Discard, r.Body) }))
	defer collector.Close()
	for _, mode := range []struct{ name, endpoint, ratio string }{
		{"bare", "", "1"}, {"off", "", "1"}, {"unsampled", collector.URL, "0"}, {"sampled", collector.URL, "1"},
	} {
		b.Run(mode.name, func(b *testing.B) {
			s, err := Start(b.Context(), Options{Env: []string{}, NoListen: true, LogOutput: io.Discard, Settings: map[string]any{
				"cluster.gossip": anyPort, "cluster.peer": anyPort, "tracing.endpoint": mode.endpoint, "tracing.sample_ratio": mode.ratio,
			}})
			if err != nil {
				b.Fatal(err)
			}
			defer s.Close()
			h := s.Handler()
			if mode.name == "bare" {
				h = s.apis[0].Handler()
			}
			text := strings.NewReader(body)
			w := reusedWriter{make(http.Header)}
			r := httptest.NewRequest(http.MethodPost, "/v1/check", text)
			b.ReportAllocs()
			for b.Loop() {
				text.Reset(body)
				h.ServeHTTP(w, r)
			}
		})
	}
}
