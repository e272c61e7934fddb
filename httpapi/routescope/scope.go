package routescope

import (
	"log/slog"
	"sync"
	"sync/atomic"

	"github.com/murmurate/murmurate/internal/doctor"
	"github.com/murmurate/murmurate/policy/routelimit"
)

// Scope holds what the limits of one node or client have in common. Whoever starts one sets the
// exported fields, before any limit is created.
type Scope struct {
	// Private is set if no other process uses the counters. Names then need not be stable, so each
	// mount gets a new one, and a test that builds its own router starts with unused counters.
	Private bool
	// Alone is set if the node joins no cluster. Its counts end with the process, and it shares them with
	// no other service, so its limits do not warn of what a deploy would do to their names.
	Alone bool
	// Shared is set if the node joins a cluster, or the client has another address than the default.
	// Other services may then count there too, so an unsafe name stops the program at its start.
	Shared bool
	// Logger is the node's logger, or nil.
	Logger *slog.Logger
	// WhyAlone, if not nil, returns a warning if the node counts alone although the user may expect a
	// cluster, or else "".
	WhyAlone func() string

	Warnings Warnings
	// WideProxies is set at any time by a middleware that trusts too wide a network. The last one wins.
	WideProxies atomic.Pointer[[]doctor.Finding]

	served atomic.Bool // a request has reached a mount

	mu   sync.Mutex
	ties ties
}

// Owner is a node or a client. A type that embeds one shares its scope.
type Owner interface {
	LimitScope() *Scope
}

// others is the scope of all checkers that are no [Owner]. Two limits of one checker must be in one
// scope, or they could get the same name.
var others = New()

// Of returns the scope of a checker.
func Of(checker any) *Scope {
	if owner, ok := checker.(Owner); ok {
		return owner.LimitScope()
	}
	return others
}

// New returns a scope without limits.
func New() *Scope {
	return &Scope{
		ties: ties{
			lines:     make(map[lineKey]*line),
			sequences: make(map[sequence]int),
			claims:    make(map[routelimit.Identity][]*claim),
		},
	}
}
