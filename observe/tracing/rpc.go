package tracing

import (
	"context"
	"strings"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/trace"
)

// StartRPC starts the span of a gRPC call, as a child of the trace context in the call's
// metadata. method is "package.Service/Method". Pass the returned context to [EndRPC].
func (t *Tracer) StartRPC(ctx context.Context, method string, traceparent, tracestate []string) context.Context {
	parent := ctx
	if len(traceparent) > 0 {
		parent = propagation.TraceContext{}.Extract(ctx, propagation.MapCarrier{
			"traceparent": traceparent[0], "tracestate": strings.Join(tracestate, ","),
		})
	}
	traced, span := t.tracer.Start(parent, method, serverKind)
	if !span.IsRecording() {
		return ctx
	}
	span.SetAttributes(attribute.String("rpc.system.name", "grpc"), attribute.String("rpc.method", method))
	return context.WithValue(traced, tallyKey{}, new(tally))
}

// EndRPC ends the span of ctx with a gRPC status code, if [Tracer.StartRPC] has started one.
func EndRPC(ctx context.Context, code uint32) {
	decisions, ok := ctx.Value(tallyKey{}).(*tally)
	if !ok {
		return
	}
	if code >= uint32(len(rpcStatuses)) {
		code = rpcUnknown
	}
	span := trace.SpanFromContext(ctx)
	status := rpcStatuses[code]
	attributes := append(make([]attribute.KeyValue, 0, 7), attribute.String("rpc.status_code", status.name))
	if status.serverError {
		span.SetStatus(codes.Error, "")
		attributes = append(attributes, attribute.String("error.type", status.name))
	}
	span.SetAttributes(decisions.appendTo(attributes)...)
	span.End()
}

const rpcUnknown = 2

// rpcStatuses has gRPC's status codes by number, and whether the semantic conventions count them
// as errors of the server.
var rpcStatuses = [...]struct {
	name        string
	serverError bool
}{
	{"OK", false},
	{"CANCELLED", false},
	{"UNKNOWN", true},
	{"INVALID_ARGUMENT", false},
	{"DEADLINE_EXCEEDED", true},
	{"NOT_FOUND", false},
	{"ALREADY_EXISTS", false},
	{"PERMISSION_DENIED", false},
	{"RESOURCE_EXHAUSTED", false},
	{"FAILED_PRECONDITION", false},
	{"ABORTED", false},
	{"OUT_OF_RANGE", false},
	{"UNIMPLEMENTED", true},
	{"INTERNAL", true},
	{"UNAVAILABLE", true},
	{"DATA_LOSS", true},
	{"UNAUTHENTICATED", false},
}
