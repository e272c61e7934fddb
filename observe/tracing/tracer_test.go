package tracing

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/http/httptrace"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"go.opentelemetry.io/otel/trace"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/observe/tracing/tracingtest"
	"github.com/murmurate/murmurate/policy"
)

const (
	traceID = "0af7651916cd43dd8448eb211c80319c"
	parent  = "00-" + traceID + "-b7ad6b7169203331-"
)

var quiet = slog.New(slog.DiscardHandler)

func start(t *testing.T, o Options) *Tracer {
	t.Helper()
	if o.Logger == nil {
		o.Logger = quiet
	}
	tracer, err := Start(t.Context(), o)
	if tracer == nil {
		t.Fatalf("tracing is off: %v", err)
	}
	return tracer
}

// request makes a span, if it is sampled.
func request(tracer *Tracer, traceparent string) {
	r := httptest.NewRequest(http.MethodPost, "/v1/check", nil)
	r.Header.Set("Traceparent", traceparent)
	tracer.Handler(http.NotFoundHandler()).ServeHTTP(httptest.NewRecorder(), r)
}

func serve(t *testing.T, h http.HandlerFunc) string {
	server := httptest.NewServer(h)
	t.Cleanup(server.Close)
	return server.URL
}

// Nothing is sent in this test.
func TestEnvironment(t *testing.T) {
	const base, traces = "OTEL_EXPORTER_OTLP_ENDPOINT=http://127.0.0.1:1", "OTEL_EXPORTER_OTLP_TRACES_ENDPOINT=http://127.0.0.1:2/own"
	for _, test := range []struct {
		endpoint, env string
		want          string // the URL, "off", or part of the error
	}{
		{"", "", "off"},
		{"", "OTEL_EXPORTER_OTLP_ENDPOINT= OTEL_EXPORTER_OTLP_TIMEOUT=soon", "off"},
		{"http://127.0.0.1:3", "OTEL_SDK_DISABLED=TRUE", "off"},
		{"", base + " OTEL_TRACES_EXPORTER=none", "off"},
		{"", base + " OTEL_TRACES_EXPORTER=console,otlp OTEL_SDK_DISABLED=false", "http://127.0.0.1:1/v1/traces"},
		{"", base + "/otlp/", "http://127.0.0.1:1/otlp/v1/traces"},
		{"", base + " " + traces, "http://127.0.0.1:2/own"},
		{"http://127.0.0.1:3", traces + " OTEL_EXPORTER_OTLP_PROTOCOL=grpc", "http://127.0.0.1:3/v1/traces"},
		{"http://127.0.0.1:3/v1/traces", "", "http://127.0.0.1:3/v1/traces"},
		{"", base + " OTEL_EXPORTER_OTLP_PROTOCOL=grpc", "usually 4318"},
		{"", "OTEL_EXPORTER_OTLP_ENDPOINT=hunter2@127.0.0.1:1", "must be an http or https URL"},
		{"", base + " OTEL_EXPORTER_OTLP_HEADERS=Authorization:hunter2", "must be NAME=VALUE"},
		{"", base + " OTEL_EXPORTER_OTLP_TIMEOUT=5s", "milliseconds"},
		{"", base + " OTEL_EXPORTER_OTLP_TRACES_COMPRESSION=zstd", "gzip or none"},
		{"", base + " OTEL_EXPORTER_OTLP_CERTIFICATE=doc.go", "no PEM certificate"},
		{"", base + " OTEL_EXPORTER_OTLP_CLIENT_KEY=doc.go", "CLIENT_CERTIFICATE"},
	} {
		tracer, err := Start(t.Context(), Options{Endpoint: test.endpoint, Env: strings.Fields(test.env), Logger: quiet})
		got := "off"
		if err != nil {
			got = err.Error()
		} else if tracer != nil {
			got = tracer.client.to.url.String()
			tracer.Close(t.Context())
		}
		if (err == nil && got != test.want) || !strings.Contains(got, test.want) || strings.Contains(got, "hunter2") {
			t.Errorf("%q with %s: got %s, want %s", test.endpoint, test.env, got, test.want)
		}
	}
}

func TestMutualTLSHeadersAndCompression(t *testing.T) {
	collector := tracingtest.New(t)
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if user, password, _ := r.BasicAuth(); r.Header.Get("X-Token") != "a b=" || r.Header.Get("Content-Encoding") != "gzip" || user+password != "up" {
			t.Errorf("the headers are %v", r.Header)
		}
		collector.ServeHTTP(w, r)
	}))
	server.TLS = &tls.Config{ClientAuth: tls.RequireAnyClientCert}
	server.StartTLS()
	defer server.Close()
	key, _ := x509.MarshalPKCS8PrivateKey(server.TLS.Certificates[0].PrivateKey)
	file := filepath.Join(t.TempDir(), "both.pem")
	os.WriteFile(file, append(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})...), 0o600)

	tracer := start(t, Options{SampleRatio: 1, Env: []string{
		"OTEL_EXPORTER_OTLP_ENDPOINT=https://u:p@" + server.Listener.Addr().String(),
		"OTEL_EXPORTER_OTLP_HEADERS=x-other=1, x-token = a%20b=", "OTEL_EXPORTER_OTLP_COMPRESSION=gzip",
		"OTEL_EXPORTER_OTLP_CERTIFICATE=" + file, "OTEL_EXPORTER_OTLP_CLIENT_CERTIFICATE=" + file, "OTEL_EXPORTER_OTLP_CLIENT_KEY=" + file,
	}})
	request(tracer, "")
	tracer.Close(t.Context())
	if n := len(collector.Spans()); n != 1 {
		t.Errorf("%d spans arrived", n)
	}
}

func TestSampling(t *testing.T) {
	for _, test := range []struct {
		ratio                float64
		sampler, traceparent string
		least, most          int // of 1,000
	}{
		{1, "", "", 1000, 1000},
		{1, "", "malformed", 1000, 1000},
		{1, "", parent + "00", 0, 0},
		{0, "", "", 0, 0},
		{0, "", parent + "01", 1000, 1000},
		{0.25, "", "", 150, 350}, // seven standard deviations
		{1, "always_off", parent + "01", 0, 0},
		{0, "always_on", "", 0, 0},
	} {
		t.Setenv("OTEL_TRACES_SAMPLER", test.sampler)
		collector, url := tracingtest.Start(t)
		tracer := start(t, Options{Endpoint: url, SampleRatio: test.ratio})
		for range 1000 {
			request(tracer, test.traceparent)
		}
		tracer.Close(t.Context())
		if n := len(collector.Spans()); n < test.least || n > test.most {
			t.Errorf("%+v: %d spans", test, n)
		}
	}
}

func TestFailedExports(t *testing.T) {
	statuses := make(chan int, 4)
	for _, status := range []int{503, 400, 400, 200} { // only 503 is retried
		statuses <- status
	}
	var log bytes.Buffer
	url := serve(t, func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(<-statuses) })
	tracer := start(t, Options{Endpoint: url, SampleRatio: 1, Logger: slog.New(slog.NewTextHandler(&log, nil))})
	for _, left := range []int{2, 1, 0} {
		request(tracer, "")
		if err := tracer.provider.ForceFlush(t.Context()); err != nil || len(statuses) != left {
			t.Fatalf("%d answers are left, want %d; %v", len(statuses), left, err)
		}
	}
	tracer.Close(t.Context())
	if strings.Count(log.String(), "HTTP status 400") != 1 || strings.Count(log.String(), "accepts spans again") != 1 {
		t.Errorf("the log is\n%s", &log)
	}
}

func TestRetryAfter(t *testing.T) {
	for _, value := range []string{"60", time.Now().Add(time.Minute).UTC().Format(http.TimeFormat)} {
		address := serve(t, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Retry-After", value)
			w.WriteHeader(http.StatusTooManyRequests)
		})
		c := newClient(&collector{url: testkit.Value(url.Parse(address)), header: http.Header{}}, nil)
		if _, wait, err := c.post(t.Context(), nil); err == nil || wait < 30*time.Second || wait > time.Minute {
			t.Errorf("%s: waits %v after %v, want about a minute", value, wait, err)
		}
		c.transport.CloseIdleConnections()
	}
}

func TestStalledCollectorBlocksNothing(t *testing.T) {
	var stalled atomic.Int32
	arrived := make(chan struct{}, 100)
	left := make(chan struct{}, 100)
	url := serve(t, func(_ http.ResponseWriter, r *http.Request) {
		io.Copy(io.Discard, r.Body)
		stalled.Add(1)
		arrived <- struct{}{}
		<-r.Context().Done()
		left <- struct{}{}
	})
	t.Setenv("OTEL_BSP_EXPORT_TIMEOUT", "3600000")
	tracer := start(t, Options{Endpoint: url, SampleRatio: 1, Env: []string{"OTEL_EXPORTER_OTLP_TIMEOUT=3600000"}})
	for range 5000 { // more than the queue holds
		request(tracer, "")
	}
	<-arrived
	ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
	defer cancel()
	tracer.Close(ctx)
	<-left
	if n := stalled.Load(); n != 1 {
		t.Errorf("%d exports began", n)
	}
}

func TestNoExportBeginsAfterClose(t *testing.T) {
	_, endpoint := tracingtest.Start(t)
	tracer := start(t, Options{Endpoint: endpoint, SampleRatio: 1})
	tracer.Close(t.Context())

	began := 0
	ctx := httptrace.WithClientTrace(t.Context(), &httptrace.ClientTrace{GetConn: func(string) { began++ }})
	for range 100 {
		if err := tracer.client.UploadTraces(ctx, nil); err != nil {
			t.Fatal(err)
		}
	}
	if began > 0 {
		t.Errorf("%d exports began", began)
	}
}

func TestSpanOfTheProgramIsTheParent(t *testing.T) {
	collector, url := tracingtest.Start(t)
	tracer := start(t, Options{Endpoint: url})
	own := trace.NewSpanContext(trace.SpanContextConfig{TraceID: trace.TraceID{1}, SpanID: trace.SpanID{2}, TraceFlags: trace.FlagsSampled})
	r := httptest.NewRequestWithContext(trace.ContextWithSpanContext(t.Context(), own), http.MethodGet, "/x", nil)
	r.Header.Set("Traceparent", parent+"01")
	r.Pattern = "/outer/"
	func() {
		defer func() { recover() }()
		tracer.Handler(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { panic("hunter2") })).ServeHTTP(httptest.NewRecorder(), r)
	}()
	tracer.Close(t.Context())
	if s := collector.Spans()[0]; s.ParentID != own.SpanID().String() || s.Name != "GET" || !s.Failed || strings.Contains(collector.Raw(), "hunter2") {
		t.Errorf("got %+v", s)
	}
}

func TestBatchIsDescribedByItsWorstDecision(t *testing.T) {
	outcome := func(name string, allowed bool, source limiter.Source) policy.Outcome {
		return policy.Outcome{Decision: policy.Decision{Policy: name, Result: limiter.Result{Allowed: allowed, Source: source}}}
	}
	outcomes := []policy.Outcome{
		{Err: &policy.InputError{}},
		outcome("", true, limiter.SourceNone),
		outcome("a", true, limiter.SourceOwner),
		outcome("b", true, limiter.SourceShare),
		outcome("c", false, limiter.SourceOwner),
		outcome("d", false, limiter.SourceFailClosed),
		outcome("e", true, limiter.SourceOwner),
	}
	want := []string{"    ", " allowed none  ", "a allowed owner 2 0", "b allowed share 3 0", "c denied owner 4 1", "d error fail_closed 5 2", "d error fail_closed 6 2"}
	collector, url := tracingtest.Start(t)
	tracer := start(t, Options{Endpoint: url, SampleRatio: 1})
	for i := range outcomes {
		tracer.Handler(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
			RecordBatch(r.Context(), make([]policy.Request, i+1), outcomes[:i+1])
		})).ServeHTTP(httptest.NewRecorder(), httptest.NewRequest(http.MethodPost, "/", nil))
	}
	tracer.Close(t.Context())
	spans := collector.Spans()
	for i := range want {
		var got []string
		for _, name := range []string{"policy", "result", "source", "batch.decided", "batch.denied"} {
			got = append(got, spans[i].Attributes["murmurate."+name])
		}
		if strings.Join(got, " ") != want[i] {
			t.Errorf("the first %d checks: got %q, want %q", i+1, got, want[i])
		}
	}
}
