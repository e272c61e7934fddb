// Package tracing sends an OpenTelemetry span for each request to the HTTP API, and for each
// call from Envoy.
//
// Applications do not need this package, and its names can change in any release.
//
// [Tracer.Handler] or [Tracer.StartRPC] starts the span, as a child of the caller's traceparent
// if there is one. [Record], [RecordBatch] and [RecordListener] add the decision. The SDK queues
// finished spans, drops them when its queue is full, and exports them in the background over
// OTLP/HTTP.
//
// No text of a request enters a span, apart from its trace context: paths, queries,
// headers, addresses and error messages can all hold a key or a token.
//
// The package has its own small OTLP client, because otlptracehttp links gRPC. It does
// not set OpenTelemetry's global provider or propagator, which belong to the program.
package tracing
