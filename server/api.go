package server

import (
	"net/http"

	"github.com/murmurate/murmurate/httpapi"
)

// Handler returns the whole HTTP API, with /metrics, /livez and /readyz, for a program
// that serves it on its own listener. Use [http.StripPrefix] to mount it below a path.
//
// The server cannot know who reaches that listener, so administration always requires
// one of http.auth_tokens. The other routes are open unless http.check_tokens is set.
// http.tls does not apply.
func (s *Server) Handler() http.Handler { return s.handler }

// Middleware limits the requests to a handler by the configured policies. A policy
// without a key counts by the client's address. opts are applied after
// [Server.MiddlewareOptions].
func (s *Server) Middleware(opts ...httpapi.Option) func(http.Handler) http.Handler {
	return httpapi.Middleware(s.node, httpapi.ByClientAddress(s.client), append(s.MiddlewareOptions(), opts...)...)
}

// MiddlewareOptions returns the configured trusted proxies, rate limit headers, CORS
// origins and JWT verification, as options for [httpapi.Middleware] and its adapters.
func (s *Server) MiddlewareOptions() []httpapi.Option {
	fields := HeaderFields(&s.cfg.HTTP)
	opts := []httpapi.Option{
		httpapi.WithClientAddress(s.client),
		httpapi.WithDialects(fields.Dialects...),
		httpapi.WithLogger(s.log),
		httpapi.WithJWT(&s.jwt),
	}
	if fields.RetryAfterDate {
		opts = append(opts, httpapi.WithRetryAfterDate())
	}
	if origins := s.cfg.HTTP.CORSOrigins; len(origins) > 0 {
		opts = append(opts, httpapi.WithCORS(origins...))
	}
	return opts
}

// serveAPI builds the handlers once the node runs, and opens the listeners to them.
func (s *Server) serveAPI() {
	s.metrics.Export(s.front.samples)
	s.handler = s.complete(s.newAPI(false).Handler())
	if s.http == nil {
		return
	}
	api := s.newAPI(isLoopback(s.admin.Addr()))
	s.admin.open(s.closeWhileDraining(s.complete(api.Handler())))
	if s.http != s.admin {
		s.http.open(s.closeWhileDraining(s.complete(api.Public())))
	}
}

// complete adds tracing, the routes of the services and the memory budget to api.
func (s *Server) complete(api http.Handler) http.Handler {
	return s.front.bounded(s.withServiceRoutes(s.traced(api)))
}

// newAPI returns an API that follows reloads.
func (s *Server) newAPI(openAdmin bool) *httpapi.API {
	c := &s.cfg.HTTP
	api := httpapi.New(httpapi.Options{
		Node:           s.apiNode(),
		Client:         s.client,
		Cluster:        clusterOf(s.node),
		Evict:          evictFrom(s.node),
		Explain:        s.node.Explain,
		Overrides:      s.node,
		TopKeys:        s.topKeys,
		CompareConfig:  s.compareConfig,
		Ready:          s.Readiness,
		Metrics:        s.metricsHandler(),
		Profiler:       s.options.Profiler,
		Dashboard:      s.dashboardHandler(),
		Fields:         HeaderFields(c),
		CORSOrigins:    c.CORSOrigins,
		JWT:            &s.jwt,
		NoInlineLimits: !c.InlineLimits,
		OpenAdmin:      openAdmin,
		Logger:         s.log,
	})
	api.SetTokens(TokenTable(c))
	api.SetBudget(s.front.budget)
	s.apis = append(s.apis, api)
	return api
}
