package server

import (
	"context"
	"net/http"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/internal/graceful"
)

// Serve runs the program's own HTTP server until SIGINT or SIGTERM, as [murmurate.Node.Serve]
// does. It stops with [Server.Drain], srv's Shutdown and [Server.Close], so http.shutdown_delay
// and node.shutdown_timeout apply in addition to o.ShutdownTimeout.
func (s *Server) Serve(ctx context.Context, srv *http.Server, o murmurate.ServeOptions) error {
	return graceful.Serve(ctx, s, srv, graceful.Options(o))
}
