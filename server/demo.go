package server

import (
	"context"
	"net/http"

	"github.com/murmurate/murmurate/internal/node"
)

// SetDemoControls makes the server answer /ui/api/demo and the paths below it with controls.
func (s *Server) SetDemoControls(controls http.Handler) { s.demoControls.Store(&controls) }

// Crash ends the server as its peers and clients would see a SIGKILL. It replaces Drain and Close.
func (s *Server) Crash() {
	ended, cancel := context.WithCancel(context.Background())
	cancel()
	(*node.Node)(s.node).Crash()
	close(s.stopping)
	_ = s.front.shutdown(ended) // these fail for lack of time, as intended
	_ = s.closeNode(ended)
}
