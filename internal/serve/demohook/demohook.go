package demohook

import "net/http"

var (
	// CrashNode ends a *murmurate.Node without leaving the cluster or handing off counters. The
	// root package sets it.
	CrashNode func(node any)
	// CrashServer does the same for a *server.Server, and cuts its HTTP connections. Package
	// server sets it.
	CrashServer func(server any)
	// SetControls makes a *server.Server answer /ui/api/demo and the paths below it with
	// controls. Package server sets it.
	SetControls func(server any, controls http.Handler)
)
