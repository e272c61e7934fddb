package tracingtest

import (
	"compress/gzip"
	"encoding/hex"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"sync"
	"testing"

	commonpb "go.opentelemetry.io/proto/otlp/common/v1"
	tracepb "go.opentelemetry.io/proto/otlp/trace/v1"
	"google.golang.org/protobuf/proto"
)

// Span is a span that a collector has received.
type Span struct {
	Name              string
	TraceID, ParentID string // in hexadecimal
	Server, Failed    bool
	// Attributes include those of the resource.
	Attributes map[string]string
}

// Collector keeps what it receives. It is safe for concurrent use.
type Collector struct {
	t     testing.TB
	mu    sync.Mutex
	spans []Span
	raw   []byte
}

// New returns a collector that reports malformed requests to t.
func New(t testing.TB) *Collector { return &Collector{t: t} }

// Start returns a collector and its base URL.
func Start(t testing.TB) (c *Collector, url string) {
	c = New(t)
	mux := http.NewServeMux()
	mux.Handle("POST /v1/traces", c)
	server := httptest.NewServer(mux)
	t.Cleanup(server.Close)
	return c, server.URL
}

// Spans returns the spans in the order of their arrival.
func (c *Collector) Spans() []Span {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.spans)
}

// Raw returns all request bodies, decompressed.
func (c *Collector) Raw() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return string(c.raw)
}

func (c *Collector) ServeHTTP(_ http.ResponseWriter, r *http.Request) {
	var data tracepb.TracesData
	body, err := readBody(r)
	if err == nil {
		err = proto.Unmarshal(body, &data)
	}
	if contentType := r.Header.Get("Content-Type"); err != nil || contentType != "application/x-protobuf" {
		c.t.Errorf("the collector got %s: %v", contentType, err)
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.raw = append(c.raw, body...)
	for _, resource := range data.GetResourceSpans() {
		for _, scope := range resource.GetScopeSpans() {
			for _, s := range scope.GetSpans() {
				c.spans = append(c.spans, Span{
					Name:       s.GetName(),
					TraceID:    hex.EncodeToString(s.GetTraceId()),
					ParentID:   hex.EncodeToString(s.GetParentSpanId()),
					Server:     s.GetKind() == tracepb.Span_SPAN_KIND_SERVER,
					Failed:     s.GetStatus().GetCode() == tracepb.Status_STATUS_CODE_ERROR,
					Attributes: texts(slices.Concat(resource.GetResource().GetAttributes(), s.GetAttributes())),
				})
			}
		}
	}
}

func readBody(r *http.Request) ([]byte, error) {
	if r.Header.Get("Content-Encoding") != "gzip" {
		return io.ReadAll(r.Body)
	}
	body, err := gzip.NewReader(r.Body)
	if err != nil {
		return nil, err
	}
	return io.ReadAll(body)
}

func texts(attributes []*commonpb.KeyValue) map[string]string {
	all := make(map[string]string)
	for _, a := range attributes {
		all[a.GetKey()] = a.GetValue().GetStringValue()
		if n, ok := a.GetValue().GetValue().(*commonpb.AnyValue_IntValue); ok {
			all[a.GetKey()] = strconv.FormatInt(n.IntValue, 10)
		}
	}
	return all
}
