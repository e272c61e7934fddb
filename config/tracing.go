package config

import (
	"net/url"
	"strconv"
)

// Tracing says where OpenTelemetry traces of the HTTP API and the Envoy service go.
type Tracing struct {
	// Endpoint is the base URL of an OTLP/HTTP collector, or "none" for no traces.
	// Empty: the standard OTEL_EXPORTER_OTLP_* variables decide.
	Endpoint string `yaml:"endpoint"`
	// SampleRatio is the fraction of requests without a traceparent that are traced.
	// Default sets it to 1.
	SampleRatio float64 `yaml:"sample_ratio"`
}

// Disabled reports whether traces are off regardless of the environment.
func (t Tracing) Disabled() bool { return keyword(t.Endpoint) == "none" }

// tracing validates the tracing group. Its errors do not quote the endpoint, which may
// hold a password.
func (v *validator) tracing() {
	if r := v.Tracing.SampleRatio; r > 1 {
		v.report("tracing.sample_ratio", "must be 0 to 1, such as 0.05 for 5%%, got %v", r)
	}
	if v.Tracing.Endpoint == "" || v.Tracing.Disabled() {
		return
	}
	switch u, err := url.Parse(v.Tracing.Endpoint); {
	case err != nil, u.Scheme != "http" && u.Scheme != "https", u.Hostname() == "":
		v.report("tracing.endpoint", "must be an http or https URL such as http://collector:4318, or none")
	case u.User != nil, u.RawQuery != "", u.Fragment != "":
		v.report("tracing.endpoint", "must have no user, query or fragment: put credentials in OTEL_EXPORTER_OTLP_HEADERS")
	case u.Port() != "" && !validPort(u.Port()):
		v.report("tracing.endpoint", "must have a port from 1 to 65535")
	case u.Port() == "4317":
		v.warn("tracing.endpoint", "has the usual port of OTLP over gRPC, but traces are sent over HTTP, usually to port 4318")
	}
}

func validPort(text string) bool {
	port, err := strconv.ParseUint(text, 10, 16)
	return err == nil && port > 0
}
