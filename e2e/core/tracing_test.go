package core

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"syscall"
	"testing"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/observe/tracing/tracingtest"
)

func TestTracesAreFlushedOnSIGTERM(t *testing.T) {
	t.Parallel()
	const traceID = "0af7651916cd43dd8448eb211c80319c"
	collector, url := tracingtest.Start(t)
	n := harness.Start(t, harness.Setup{Name: "traced", Env: []string{
		"OTEL_EXPORTER_OTLP_ENDPOINT=" + url, "OTEL_SERVICE_NAME=limits", "OTEL_RESOURCE_ATTRIBUTES=team=edge",
		"OTEL_TRACES_SAMPLER=parentbased_always_off", "OTEL_BSP_SCHEDULE_DELAY=3600000",
	}})
	n.AwaitReady()
	n.Check(`{"policy":"default","key":"not-sampled"}`)
	r, _ := http.NewRequest(http.MethodPost, "http://"+n.HTTP+"/v1/check", strings.NewReader(`{"policy":"default","key":"hunter2"}`))
	r.Header.Set("Traceparent", "00-"+traceID+"-b7ad6b7169203331-01")
	resp, err := harness.Client.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	resp.Body.Close()
	n.Signal(syscall.SIGTERM)
	if code := n.Wait(); code != 0 {
		t.Errorf("exit code %d", code)
	}
	spans := collector.Spans()
	if len(spans) != 1 || spans[0].TraceID != traceID || strings.Contains(collector.Raw(), "hunter2") {
		t.Fatalf("got %+v", spans)
	}
	for name, want := range map[string]string{
		"service.name": "limits", "service.instance.id": "traced", "team": "edge",
		"http.route": "/v1/check", "murmurate.policy": "default", "murmurate.result": "allowed", "murmurate.source": "owner",
	} {
		if got := spans[0].Attributes[name]; got != want {
			t.Errorf("%s is %q, want %q", name, got, want)
		}
	}
}

// The exports may take an hour here, so a check or a shutdown that waited for one would fail the test.
func TestBrokenCollectorDelaysNothing(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	for name, broken := range map[string]http.HandlerFunc{
		"stalls": func(_ http.ResponseWriter, r *http.Request) {
			io.Copy(io.Discard, r.Body)
			<-r.Context().Done()
		},
		"resets": func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			collector := httptest.NewServer(broken)
			t.Cleanup(collector.Close)
			n := harness.Start(t, harness.Setup{Name: name, Env: []string{
				"MURMURATE_TRACING_ENDPOINT=" + collector.URL, "OTEL_BSP_MAX_QUEUE_SIZE=4",
				"OTEL_EXPORTER_OTLP_TIMEOUT=3600000", "OTEL_BSP_EXPORT_TIMEOUT=3600000",
			}})
			n.AwaitReady()
			for range 50 {
				if a := n.Check(`{"policy":"default","key":"k"}`); !a.Allowed {
					t.Fatalf("got %+v", a)
				}
			}
			n.Signal(syscall.SIGTERM)
			if code := n.Wait(); code != 0 || strings.Count(n.Output(), "dropping") != 1 || strings.Contains(n.Output(), "did not finish") {
				t.Errorf("exit code %d, or an unexpected log", code)
			}
		})
	}
}
