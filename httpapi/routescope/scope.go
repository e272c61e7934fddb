package routescope

import (
	"log/slog"
	"reflect"
	"runtime"
	"sync"
	"sync/atomic"
	"weak"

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
	// Logger is the node's logger, or nil. It is weak because the user's handler may refer to the node,
	// which would then never be freed. The node keeps the logger alive.
	Logger weak.Pointer[slog.Logger]
	// WhyAlone, if not nil, returns a warning if node counts alone although the user may expect a
	// cluster, or else "". It is given the node because a reference would keep that alive.
	WhyAlone func(node any) string

	Warnings Warnings
	// WideProxies is set at any time by a middleware that trusts too wide a network. The last one wins.
	WideProxies atomic.Pointer[[]doctor.Finding]

	served atomic.Bool // a request has reached a mount

	mu   sync.Mutex
	ties ties
}

// scopes maps a weak pointer to each node or client to its *Scope.
var scopes sync.Map

// Of returns the scope of a node or client, which must not be nil. Those that are not pointers have
// no identity, and get one scope per type.
func Of(node any) *Scope {
	value := reflect.ValueOf(node)
	if value.Kind() != reflect.Pointer {
		scope, _ := scopes.LoadOrStore(value.Type(), newScope())
		return scope.(*Scope)
	}
	pointer := (*byte)(value.UnsafePointer())
	key := any(weak.Make(pointer))
	scope, known := scopes.LoadOrStore(key, newScope())
	if !known {
		runtime.AddCleanup(pointer, scopes.Delete, key)
	}
	return scope.(*Scope)
}

func newScope() *Scope {
	return &Scope{
		ties: ties{
			lines:     make(map[lineKey]*line),
			sequences: make(map[sequence]int),
			claims:    make(map[routelimit.Identity][]*claim),
		},
	}
}
