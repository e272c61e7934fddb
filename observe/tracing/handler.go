package tracing

import (
	"cmp"
	"context"
	"net/http"
	"strconv"
	"strings"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/trace"
)

var serverKind = trace.WithSpanKind(trace.SpanKindServer)

// Handler traces the requests to api, which must set the Pattern of a request as a mux does.
// Health probes and scrapes are left out.
func (t *Tracer) Handler(api http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/livez", "/readyz", "/metrics":
			api.ServeHTTP(w, r)
			return
		}
		ctx := r.Context()
		if !trace.SpanContextFromContext(ctx).IsValid() { // else the program has continued the trace
			ctx = propagation.TraceContext{}.Extract(ctx, propagation.HeaderCarrier(r.Header))
		}
		ctx, span := t.tracer.Start(ctx, "HTTP", serverKind)
		if !span.IsRecording() {
			api.ServeHTTP(w, r)
			return
		}
		decisions := new(tally)
		r = r.WithContext(context.WithValue(ctx, tallyKey{}, decisions))
		r.Pattern = "" // that of an outer mux
		recorder := &statusRecorder{ResponseWriter: w}
		unwritten := http.StatusInternalServerError // if api panics
		defer func() { end(span, r, cmp.Or(recorder.status, unwritten), decisions) }()
		api.ServeHTTP(recorder, r)
		unwritten = http.StatusOK
	})
}

// end describes the request by the semantic conventions for HTTP servers, without
// url.path, and ends its span.
func end(span trace.Span, r *http.Request, status int, decisions *tally) {
	method := r.Method
	name := r.Method
	scheme := "http"
	if !knownMethod(method) {
		method = "_OTHER"
		name = "HTTP"
	}
	if r.TLS != nil {
		scheme = "https"
	}
	attributes := append(make([]attribute.KeyValue, 0, 10),
		attribute.String("http.request.method", method),
		attribute.String("url.scheme", scheme),
		attribute.Int("http.response.status_code", status))
	if route := routeOf(r); route != "" {
		name += " " + route
		attributes = append(attributes, attribute.String("http.route", route))
	}
	if status >= http.StatusInternalServerError {
		span.SetStatus(codes.Error, "")
		attributes = append(attributes, attribute.String("error.type", strconv.Itoa(status)))
	}
	span.SetName(name)
	span.SetAttributes(decisions.appendTo(attributes)...)
	span.End()
}

func knownMethod(method string) bool {
	switch method {
	case http.MethodGet, http.MethodHead, http.MethodPost, http.MethodPut, http.MethodPatch,
		http.MethodDelete, http.MethodConnect, http.MethodOptions, http.MethodTrace:
		return true
	}
	return false
}

// routeOf returns the pattern of the route that has served r, or "". It is never text
// that the caller chose.
func routeOf(r *http.Request) string {
	switch path := r.URL.Path; { // these routes are served before the mux
	case path == "/v1/check", path == "/gateway":
		return path
	case strings.HasPrefix(path, "/gateway/"):
		return "/gateway/*"
	case r.Pattern == "/": // no such path
		return ""
	}
	return strings.TrimSuffix(r.Pattern[strings.IndexByte(r.Pattern, ' ')+1:], "{$}")
}

// statusRecorder notes the status of a response.
type statusRecorder struct {
	http.ResponseWriter
	status int // 0: WriteHeader has not been called
}

func (s *statusRecorder) WriteHeader(status int) {
	if s.status < http.StatusOK {
		s.status = status
	}
	s.ResponseWriter.WriteHeader(status)
}

// Unwrap is for http.ResponseController.
func (s *statusRecorder) Unwrap() http.ResponseWriter { return s.ResponseWriter }
