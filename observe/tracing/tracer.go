package tracing

import (
	"context"
	"log/slog"
	"os"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace"
	"go.opentelemetry.io/otel/sdk/resource"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/trace"
)

// Options describe the node and where its spans go.
type Options struct {
	// Endpoint is the base URL of the collector. Empty: the one in Env, if any.
	Endpoint string
	// SampleRatio is the fraction of requests without a trace context that are traced.
	// If it is 1, the process's OTEL_TRACES_SAMPLER takes its place.
	SampleRatio float64
	// Env holds the OTEL_EXPORTER_OTLP_* variables. The SDK reads its own variables
	// from the process.
	Env []string
	// Node and Version identify the sender of the spans.
	Node, Version string
	// Logger is told when exports begin to fail, when they work again, and of rejected spans.
	Logger *slog.Logger
}

// Tracer makes and exports spans. It is safe for concurrent use.
type Tracer struct {
	provider *sdktrace.TracerProvider
	tracer   trace.Tracer
	client   *client
}

// Start returns a tracer, or nil if tracing is off. It does not contact the collector.
func Start(ctx context.Context, o Options) (*Tracer, error) {
	env := environment(o.Env)
	if env.disabled() || (o.Endpoint == "" && env.exporter("ENDPOINT") == "") {
		return nil, nil
	}
	to, err := env.collector(o.Endpoint)
	if err != nil {
		return nil, err
	}
	c := newClient(to, o.Logger)
	exporter, err := otlptrace.New(ctx, c)
	if err != nil {
		return nil, err
	}
	service, err := resource.New(ctx, resource.WithTelemetrySDK(), resource.WithAttributes(
		attribute.String("service.name", "murmurate"),
		attribute.String("service.version", o.Version),
		attribute.String("service.instance.id", o.Node),
	), resource.WithFromEnv())
	if err != nil { // the valid attributes still apply
		o.Logger.Warn("ignoring part of OTEL_RESOURCE_ATTRIBUTES", "error", err)
	}
	options := []sdktrace.TracerProviderOption{sdktrace.WithBatcher(exporter), sdktrace.WithResource(service)}
	if o.SampleRatio < 1 || os.Getenv("OTEL_TRACES_SAMPLER") == "" {
		options = append(options, sdktrace.WithSampler(sdktrace.ParentBased(sdktrace.TraceIDRatioBased(o.SampleRatio))))
	}
	provider := sdktrace.NewTracerProvider(options...)
	o.Logger.Info("sending traces", "collector", to.url.Host)
	return &Tracer{
		provider: provider,
		tracer:   provider.Tracer("github.com/murmurate/murmurate/server", trace.WithInstrumentationVersion(o.Version)),
		client:   c,
	}, nil
}

// Close exports the queued spans without retries, and drops what is left when ctx ends.
func (t *Tracer) Close(ctx context.Context) {
	t.client.stopRetrying()
	defer t.client.abort()
	if err := t.provider.Shutdown(ctx); err != nil {
		t.client.log.Warn("dropping the last spans: the collector did not answer in time")
	}
}
