package envoy_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	rls "github.com/envoyproxy/go-control-plane/envoy/service/ratelimit/v3"
	health "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/metadata"

	"github.com/murmurate/murmurate/observe/tracing/tracingtest"
)

func TestCallsContinueTheCallersTrace(t *testing.T) {
	t.Parallel()
	const token, parent = "hunter2-is-the-check-token", "b7ad6b7169203331"
	collector, url := tracingtest.Start(t)
	s := withRules(t, listen+"tracing: {endpoint: '"+url+"'}\nhttp: {check_tokens: ["+token+"]}").Start()
	conn := dial(t, s, nil)
	traceparent := func(trace int, flags string) string { return fmt.Sprintf("00-%032d-%s-%s", trace, parent, flags) }
	call := func(traceparent, token string) {
		check(metadata.AppendToOutgoingContext(t.Context(), "traceparent", traceparent, "authorization", "Bearer "+token), conn)
	}
	post := func(path string, trace int) {
		r := httptest.NewRequest(http.MethodPost, path, strings.NewReader(`{"domain":"edge","descriptors":[
			{"entries":[{"key":"user","value":"hunter2"}]}, {"entries":[{"key":"user","value":"ann"}]}]}`))
		r.Header = http.Header{"Traceparent": {traceparent(trace, "01")}, "Authorization": {"Bearer " + token}}
		s.Handler().ServeHTTP(httptest.NewRecorder(), r)
	}
	call(traceparent(1, "01"), token)
	call(traceparent(2, "01"), token)
	call(traceparent(3, "01"), "hunter2")
	rls.NewRateLimitServiceClient(conn).ShouldRateLimit(
		metadata.AppendToOutgoingContext(t.Context(), "traceparent", traceparent(4, "01"), "authorization", "Bearer "+token),
		&rls.RateLimitRequest{Domain: "hunter2"})
	post("/json", 5)
	call("malformed", token)
	// These make no span.
	call(traceparent(6, "00"), token)
	post("/healthcheck", 7)
	health.NewHealthClient(conn).Check(t.Context(), &health.HealthCheckRequest{})
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}

	var got []string
	for _, span := range collector.Spans() {
		a := span.Attributes
		trace := "root"
		if span.ParentID == parent {
			trace = strings.TrimLeft(span.TraceID, "0")
		}
		got = append(got, strings.Join(strings.Fields(fmt.Sprintln(trace, span.Name, span.Server, span.Failed, a["rpc.status_code"], a["http.response.status_code"],
			a["murmurate.policy"], a["murmurate.result"], a["murmurate.source"], a["murmurate.batch.decided"], a["murmurate.batch.denied"])), " "))
	}
	const method = " envoy.service.ratelimit.v3.RateLimitService/ShouldRateLimit true "
	want := []string{
		"1" + method + "false OK envoy:edge allowed owner",
		"2" + method + "false OK envoy:edge denied owner",
		"3" + method + "false UNAUTHENTICATED",
		"4" + method + "true UNKNOWN envoy: error fail_closed",
		"5 POST /json true false 429 envoy:edge denied owner 2 1",
		"root" + method + "false OK envoy:edge denied owner",
	}
	slices.Sort(got)
	if !slices.Equal(got, want) {
		t.Errorf("got\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
	if strings.Contains(collector.Raw(), "hunter2") {
		t.Error("a span holds text from a request")
	}
}
