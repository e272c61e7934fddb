package server

import (
	"context"
	"net/http"
	"time"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/httpapi"
	"github.com/murmurate/murmurate/observe/tracing"
	"github.com/murmurate/murmurate/policy"
)

// flushWithin bounds the export of the last spans, which runs while the node closes.
const flushWithin = time.Second

// startTracing leaves s.tracer nil if tracing is off. An invalid OTEL_* variable does
// not stop the node, because a platform may set them for every program.
func (s *Server) startTracing(ctx context.Context) {
	if s.cfg.Tracing.Disabled() {
		return
	}
	var err error
	s.tracer, err = tracing.Start(ctx, tracing.Options{
		Endpoint: s.cfg.Tracing.Endpoint, SampleRatio: s.cfg.Tracing.SampleRatio, Env: s.options.Env,
		Node: s.node.Name(), Version: murmurate.Version(), Logger: s.log,
	})
	if err != nil {
		s.log.Warn("tracing is off", "error", err)
	}
}

// stopTracing begins to export the last spans, and returns a function that waits for that.
func (s *Server) stopTracing(ctx context.Context) (wait func()) {
	if s.tracer == nil {
		return func() {}
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		ctx, cancel := context.WithTimeout(ctx, flushWithin)
		defer cancel()
		s.tracer.Close(ctx)
	}()
	return func() { <-done }
}

// traced returns api itself if tracing is off.
func (s *Server) traced(api http.Handler) http.Handler {
	if s.tracer == nil {
		return api
	}
	return s.tracer.Handler(api)
}

// apiNode returns the node that the HTTP API serves. It is a tracedNode only if tracing is on.
func (s *Server) apiNode() httpapi.Node {
	if s.tracer == nil {
		return s.node
	}
	return tracedNode{s.node}
}

// tracedNode adds decisions to the span of their request.
type tracedNode struct{ *murmurate.Node }

func (n tracedNode) Check(ctx context.Context, r policy.Request) (policy.Decision, error) {
	d, err := n.Node.Check(ctx, r)
	tracing.Record(ctx, &r, &d, err)
	return d, err
}

func (n tracedNode) Grant(ctx context.Context, r policy.Request) (policy.Grant, error) {
	g, err := n.Node.Grant(ctx, r)
	tracing.Record(ctx, &r, &g.Decision, err)
	return g, err
}

func (n tracedNode) CheckAllInto(ctx context.Context, old []policy.Outcome, rs []policy.Request) []policy.Outcome {
	outcomes := n.Node.CheckAllInto(ctx, old, rs)
	tracing.RecordBatch(ctx, rs, outcomes)
	return outcomes
}
