package envoy

import (
	"cmp"
	"crypto/tls"
	"log/slog"
	"time"

	"github.com/murmurate/murmurate/internal/access"
	"github.com/murmurate/murmurate/internal/budget"
	"github.com/murmurate/murmurate/internal/node/decide"
	"github.com/murmurate/murmurate/observe/tracing"
)

// Options configures a [Server]. Engine is required.
type Options struct {
	// Engine is the node's.
	Engine *decide.Engine
	// Settings are in force until [Server.SetSettings] replaces them.
	Settings Settings
	// TLS, if not nil, makes [Server.Serve] speak TLS. The server negotiates h2 itself, also
	// with a configuration from GetConfigForClient.
	TLS *tls.Config
	// MaxConnectionAge is when a client is asked to reconnect, give or take 10%. 0: never.
	MaxConnectionAge time.Duration
	// Ready reports whether the node is ready. Only health checks call it. Nil: always.
	Ready func() bool
	// Request, if not nil, is called at the start of each ShouldRateLimit over gRPC.
	Request func()
	// Tracer, if not nil, gets a span for each ShouldRateLimit over gRPC.
	Tracer *tracing.Tracer
	// Budget bounds the memory of connections and calls. Nil: that of a process without a limit.
	Budget *budget.Budget
	// Logger receives refused tokens and calls that cannot be decoded. Nil: nothing is logged.
	Logger *slog.Logger
}

// Settings are the options that can change while a [Server] runs. The zero value behaves as
// envoyproxy/ratelimit does by default.
type Settings struct {
	// Tokens say who may call. Nil: anybody.
	Tokens *access.Table

	// ShadowMode makes the overall code always OK.
	ShadowMode bool
	// QuotaMode treats every descriptor as if its rule had quota_mode.
	QuotaMode bool
	// AllOrNothing charges a request's descriptors only if all of them admit it.
	AllOrNothing bool
	// CalendarMonths makes the unit month a calendar month in UTC instead of 30 days.
	CalendarMonths bool
	// DynamicMetadata returns the request and its passing rules' metadata to Envoy.
	DynamicMetadata bool
	// HealthRequiresRules fails health checks while no domain is loaded.
	HealthRequiresRules bool

	// RetryAfter asks Envoy to add Retry-After to a denial.
	RetryAfter bool
	// ResponseHeaders asks Envoy to add three headers to its response.
	ResponseHeaders bool
	// LimitHeader, RemainingHeader and ResetHeader name them. Empty: RateLimit-Limit,
	// RateLimit-Remaining and RateLimit-Reset.
	LimitHeader, RemainingHeader, ResetHeader string
}

// settings are Settings with the defaults filled in. They are immutable.
type settings struct{ Settings }

// SetSettings replaces the settings from the next call on.
func (s *Server) SetSettings(next Settings) {
	next.LimitHeader = cmp.Or(next.LimitHeader, "RateLimit-Limit")
	next.RemainingHeader = cmp.Or(next.RemainingHeader, "RateLimit-Remaining")
	next.ResetHeader = cmp.Or(next.ResetHeader, "RateLimit-Reset")
	next.Tokens = cmp.Or(next.Tokens, access.NewTable(access.ForNothing))
	s.settings.Store(&settings{next})
}
