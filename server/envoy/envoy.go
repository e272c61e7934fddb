package envoy

import (
	"context"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/murmurate/murmurate/internal/node"
	"github.com/murmurate/murmurate/server"

	"github.com/murmurate/murmurate/config"
	"github.com/murmurate/murmurate/httpapi"
	"github.com/murmurate/murmurate/observe"
	"github.com/murmurate/murmurate/observe/tracing"
	"github.com/murmurate/murmurate/server/envoy/rules"
	"github.com/murmurate/murmurate/server/envoy/xds"
)

func init() { server.RegisterListener(server.GRPCListener, open) }

// service implements server.RuleService.
type service struct {
	cfg *config.Config // at the start
	log *slog.Logger

	// One of files and xds is the source of rules, and the other is nil.
	files *rules.Watch
	xds   *xds.Client
	rules atomic.Pointer[rules.Set] // nil until the xDS server has answered
	// nextLook is when Changed may read the files again.
	nextLook time.Time
	// requireRules is grpc.health_requires_rules.
	requireRules atomic.Bool

	server  *Server
	tracer  *tracing.Tracer // nil: tracing is off
	stopXDS func()
}

var _ server.RuleService = (*service)(nil)

func open(cfg *config.Config, log *slog.Logger) (server.Service, error) {
	s := &service{cfg: cfg, log: log, stopXDS: func() {}}
	if cfg.GRPC.DomainsDir == "" {
		return s, s.openXDS()
	}
	s.files = rules.NewWatch(cfg.GRPC.DomainsDir)
	set, err := s.loadFiles()
	s.rules.Store(set)
	return s, err
}

func (s *service) Start(h server.Host) {
	s.tracer = h.Tracer
	s.server = New(Options{
		Engine: (*node.Node)(h.Node).Engine(), TLS: h.TLS, MaxConnectionAge: s.cfg.GRPC.MaxConnectionAge,
		Ready: h.Ready, Request: h.Request, Tracer: h.Tracer, Budget: h.Budget, Logger: s.log,
	})
	s.Configure(s.cfg)
	if s.xds == nil {
		s.server.SetRules(s.rules.Load())
		return
	}
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { s.xds.Run(ctx) })
	s.stopXDS = func() { cancel(); running.Wait() }
}

func (s *service) Serve(l net.Listener) error { return s.server.Serve(l) }

func (s *service) Configure(next *config.Config) {
	g := &next.GRPC
	if g.ShadowMode {
		s.log.Warn("grpc.shadow_mode is on: the Envoy service denies nothing")
	}
	s.requireRules.Store(g.HealthRequiresRules)
	s.server.SetSettings(Settings{
		Tokens:     server.TokenTable(&next.HTTP),
		ShadowMode: g.ShadowMode, QuotaMode: g.QuotaMode, AllOrNothing: g.AllOrNothing, CalendarMonths: g.CalendarMonths,
		DynamicMetadata: g.DynamicMetadata, HealthRequiresRules: g.HealthRequiresRules, ResponseHeaders: g.ResponseHeaders,
		LimitHeader: g.LimitHeader, RemainingHeader: g.RemainingHeader, ResetHeader: g.ResetHeader, RetryAfter: g.RetryAfter,
	})
}

func (s *service) Drain() { s.server.Drain() }

func (s *service) Shutdown(ctx context.Context) error {
	defer s.stopXDS()
	return s.server.Shutdown(ctx)
}

// Routes puts its handlers before next's check of tokens, because they do their own.
func (s *service) Routes(next http.Handler) http.Handler {
	var serveJSON http.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r.Pattern = "/json" // names the span
		s.server.ServeJSON(w, r)
	})
	if s.tracer != nil {
		serveJSON = s.tracer.Handler(serveJSON)
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/json":
			serveJSON.ServeHTTP(w, r)
		case "/healthcheck":
			s.server.ServeHealthcheck(w, r)
		default:
			next.ServeHTTP(w, r)
		}
	})
}

// Readiness quotes nothing from the xDS server, because /readyz needs no token.
func (s *service) Readiness() (c httpapi.Condition, ready bool) {
	set := s.rules.Load()
	c.Name = "envoy_rules"
	switch {
	case set == nil:
		c.Detail = "no rules have come from the xDS server yet, so calls from Envoy fail"
	case s.xds != nil && s.xds.Status().Rejection != nil:
		c.Detail = "the last rules from the xDS server were rejected, and the previous ones stay in effect; see the log"
	case s.xds != nil && !s.xds.Status().Connected:
		c.Detail = "the xDS server is unreachable, and its last rules stay in effect"
	case set.Empty() && s.requireRules.Load():
		c.Detail = "no domain is loaded, and grpc.health_requires_rules is set"
	default:
		c.OK = true
	}
	return c, !s.requireRules.Load() || (set != nil && !set.Empty())
}

func (s *service) Samples() []observe.Sample {
	loaded := s.Rules()
	samples := []observe.Sample{
		{Name: "murmurate_envoy_domains", Help: "Domains of the Envoy service.", Value: float64(loaded.Domains)},
		{Name: "murmurate_envoy_rules", Help: "Rules of the Envoy service, in all domains.", Value: float64(loaded.Rules)},
		{Name: "murmurate_grpc_failed_calls_total", Help: "gRPC calls that the node ended without a response.", Counter: true, Value: float64(s.server.FailedCalls())},
	}
	if s.xds != nil {
		samples = append(samples, xdsSamples(s.xds.Status())...)
	}
	return samples
}
