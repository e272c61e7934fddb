package server

import (
	"net/http"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/httpapi"
)

// Limit is [murmurate.Node.Limit] with [Server.MiddlewareOptions], which are applied before opts.
func (s *Server) Limit(rate string, opts ...httpapi.Option) func(http.Handler) http.Handler {
	return s.Node().Limit(rate, append(s.MiddlewareOptions(), opts...)...)
}

// Limiter is [murmurate.Node.Limiter] with [Server.MiddlewareOptions], which are applied before opts.
func (s *Server) Limiter(name, rate string, opts ...httpapi.Option) *murmurate.Limiter {
	return s.Node().Limiter(name, rate, append(s.MiddlewareOptions(), opts...)...)
}
