package envoy

import (
	"context"

	rls "github.com/envoyproxy/go-control-plane/envoy/service/ratelimit/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/stats"
	"google.golang.org/grpc/status"

	"github.com/murmurate/murmurate/observe/tracing"
)

// withSpans returns the server option that traces calls. It does nothing if tracer is nil.
func withSpans(tracer *tracing.Tracer) grpc.ServerOption {
	if tracer == nil {
		return grpc.EmptyServerOption{}
	}
	return grpc.StatsHandler(spans{tracer})
}

// spans makes a span for each ShouldRateLimit. As a stats.Handler, it also sees the calls that
// are refused before their message is decoded.
type spans struct{ tracer *tracing.Tracer }

func (s spans) TagRPC(ctx context.Context, info *stats.RPCTagInfo) context.Context {
	if info.FullMethodName != rls.RateLimitService_ShouldRateLimit_FullMethodName {
		return ctx
	}
	return s.tracer.StartRPC(ctx, info.FullMethodName[len("/"):],
		metadata.ValueFromIncomingContext(ctx, "traceparent"), metadata.ValueFromIncomingContext(ctx, "tracestate"))
}

func (spans) HandleRPC(ctx context.Context, event stats.RPCStats) {
	if end, ok := event.(*stats.End); ok {
		tracing.EndRPC(ctx, uint32(status.Code(end.Error)))
	}
}

func (spans) TagConn(ctx context.Context, _ *stats.ConnTagInfo) context.Context { return ctx }

func (spans) HandleConn(context.Context, stats.ConnStats) {}
