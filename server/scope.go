package server

import (
	"net/http"

	"github.com/murmurate/murmurate/httpapi"
	"github.com/murmurate/murmurate/internal/access"
)

// metricsHandler serves /metrics, within the scope of the caller.
func (s *Server) metricsHandler() http.Handler {
	whole := s.metrics.Handler()
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if scope := access.ScopeOf(r.Context()); scope != nil {
			s.metrics.HandlerWithin(scope).ServeHTTP(w, r)
		} else {
			whole.ServeHTTP(w, r)
		}
	})
}

// Routes returns the routes of the HTTP API, for the test that each has an access rule.
func (s *Server) Routes() []httpapi.Route { return s.apis[0].Routes() }
