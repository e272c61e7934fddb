package server

import (
	"context"
	"net/http"

	"github.com/murmurate/murmurate/internal/node"

	"github.com/murmurate/murmurate/internal/serve/demohook"
)

func init() {
	demohook.CrashServer = func(server any) { server.(*Server).crash() }
	demohook.SetControls = func(server any, controls http.Handler) { server.(*Server).demoControls.Store(&controls) }
}

// crash ends the server as its peers and clients would see a SIGKILL. It replaces Drain and Close.
func (s *Server) crash() {
	ended, cancel := context.WithCancel(context.Background())
	cancel()
	(*node.Node)(s.node).Crash()
	close(s.stopping)
	_ = s.front.shutdown(ended) // these fail for lack of time, as intended
	_ = s.closeNode(ended)
}
