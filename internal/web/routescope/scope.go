package routescope

import (
	"log/slog"
	"reflect"
	"runtime"
	"sync"
	"sync/atomic"
	"weak"

	"github.com/murmurate/murmurate/internal/doctor"
	"github.com/murmurate/murmurate/internal/web/routelimit"
)

// Scope holds what the limits of one node or client have in common. Whoever starts a node sets the
// exported fields, before any limit is created.
type Scope struct {
	// Private is set if no other process uses the counters. Names then need not be stable, so each
	// mount gets a new one, and a test that builds its own router starts with unused counters.
	Private bool
	// Alone is set if the node joins no cluster. Its counts end with the process, and it shares them with
	// no other service, so its limits do not warn of what a deploy would do to their names.
	Alone bool
	// Logger is the node's logger, or nil. It is weak because the user's handler may refer to the node,
	// which would then never be freed. The node keeps the logger alive.
	Logger weak.Pointer[slog.Logger]
	// WhyAlone, if not nil, returns a warning if node counts alone although the user may expect a
	// cluster, or else "". It is given the node because a reference would keep that alive.
	WhyAlone func(node any) string

	Warnings Warnings
	// WideProxies is set at any time by a middleware that trusts too wide a network. The last one wins.
	WideProxies atomic.Pointer[[]doctor.Finding]

	mu     sync.Mutex
	mounts int                        // how many have been placed
	sites  map[group]map[uint64]*site // by the hash of the call stack
	owners map[string]int             // the serial of the first mount that used each name
	ties   ties
}

// group is what mounts have in common that only their order tells apart.
type group struct{ function, handler, kind string }

// site is a place in the program that creates mounts.
type site struct {
	position int // among the sites of its group
	rounds   int // how many mounts it has created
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
		sites:  make(map[group]map[uint64]*site),
		owners: make(map[string]int),
		ties: ties{
			lines:     make(map[lineKey]*line),
			sequences: make(map[sequence]int),
			claims:    make(map[routelimit.Identity][]*claim),
		},
	}
}

// place numbers a new mount that the given call stack has created.
func (s *Scope) place(m *Mount, stack uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mounts++
	m.serial = s.mounts

	sites := s.sites[m.group]
	if sites == nil {
		sites = make(map[uint64]*site)
		s.sites[m.group] = sites
	}
	at := sites[stack]
	if at == nil {
		at = &site{position: len(sites)}
		sites[stack] = at
	}
	m.position = at.position
	m.round = at.rounds
	m.late = len(s.owners) > 0
	at.rounds++
}

// hasRivals reports whether several places in the program create mounts of g.
func (s *Scope) hasRivals(g group) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.sites[g]) > 1
}

// claim reports whether m is the first mount to use name.
func (s *Scope) claim(name string, m *Mount) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.owners[name] == 0 {
		s.owners[name] = m.serial
	}
	return s.owners[name] == m.serial
}
