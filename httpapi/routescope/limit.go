package routescope

import (
	"net/http"
	"sync"

	"github.com/murmurate/murmurate/policy/routelimit"
)

// Limit is one call of httpapi.Limit. It is safe for concurrent use.
type Limit struct {
	// whole is the mount of all handlers that are wrapped during a request. Routers such as
	// gorilla/mux do that for every request, and a new mount each time would limit nothing.
	whole *Mount
	// createdAt is the position in the source that called httpapi.Limit.
	createdAt string

	mu     sync.Mutex
	latest map[wrapping]*Mount
	// chiSubtree is the order that the mounts from chi's Mount share, or nil.
	chiSubtree *order
}

// wrapping is a call stack that wraps a handler, and that handler's name.
type wrapping struct {
	stack   uint64
	handler string
}

// NewLimit adds a limit to s. id lacks the method and the pattern. kind describes the period and the
// key, for a limit that has neither a route nor an order.
func (s *Scope) NewLimit(id routelimit.Identity, kind string) *Limit {
	from := findCaller()
	whole := &Mount{origin: origin{scope: s, identity: id, function: from.function, kind: kind}, wrapsInRequest: true}
	// A limit that is created for each request is never numbered, so that it finds its counter again.
	if !from.inRequest {
		whole.order = s.newOrder(lineKey{sequence: sequence{identity: id, wrapsInRequest: true}, createdAt: from.line})
	}
	return &Limit{whole: whole, createdAt: from.line, latest: make(map[wrapping]*Mount)}
}

// Mount returns the mount of l around a handler.
func (l *Limit) Mount(handler http.Handler) *Mount {
	from := findCaller()
	chi := findChiCall(from.chiFunctions)
	if from.inRequest {
		return l.mountInRequest(chi)
	}
	at := wrapping{stack: from.stack, handler: nameOf(handler)}

	l.mu.Lock()
	defer l.mu.Unlock()
	// The same code wraps the same handler again after a request. It is rebuilding its router, or
	// wraps for each request in a goroutine that does not show it. Either way the count continues.
	previous := l.latest[at]
	if previous != nil && previous.used.Load() {
		return previous
	}
	m := &Mount{origin: l.whole.origin, chi: chi, order: l.orderLocked(chi, from.wrapper)}
	l.latest[at] = m
	return m
}

// orderLocked returns the order of a new mount.
func (l *Limit) orderLocked(chi chiCall, wrappedAt string) *order {
	if chi == chiMount && l.chiSubtree != nil {
		return l.chiSubtree
	}
	o := l.whole.scope.newOrder(lineKey{sequence: sequence{identity: l.whole.identity}, createdAt: l.createdAt, wrappedAt: wrappedAt})
	if chi == chiMount {
		l.chiSubtree = o
	}
	return o
}

// mountInRequest returns the mount for a handler that is wrapped during a request.
func (l *Limit) mountInRequest(chi chiCall) *Mount {
	if l.whole.scope.Private || !chi.isRoute() {
		return l.whole
	}
	// A handler is rebuilding a chi router. The route must keep the method that is in its name.
	l.mu.Lock()
	defer l.mu.Unlock()
	at := wrapping{handler: string(chi)}
	if l.latest[at] == nil {
		l.latest[at] = &Mount{origin: l.whole.origin, chi: chi}
	}
	return l.latest[at]
}
