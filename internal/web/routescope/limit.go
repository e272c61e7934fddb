package routescope

import (
	"net/http"
	"sync"
)

// Limit is one call of httpapi.Limit. It is safe for concurrent use.
type Limit struct {
	// whole is the mount of all handlers that are wrapped during a request. Routers such as
	// gorilla/mux do that for every request, and a new mount each time would limit nothing.
	whole *Mount

	mu     sync.Mutex
	latest map[wrapping]*Mount
}

// wrapping is a call stack that wraps a handler, and that handler's name.
type wrapping struct {
	stack   uint64
	handler string
}

// NewLimit adds a limit to s. kind describes its period and key.
func (s *Scope) NewLimit(kind string) *Limit {
	from := findCaller()
	whole := &Mount{scope: s, group: group{function: from.function, kind: kind}}
	// A limit that is created for each request is never numbered, so that it finds its counter again.
	if !from.inRequest {
		whole.function = withoutNumbers(from.function)
		s.place(whole, from.stack)
	}
	return &Limit{whole: whole, latest: make(map[wrapping]*Mount)}
}

// Mount returns the mount of l around a handler.
func (l *Limit) Mount(handler http.Handler) *Mount {
	from := findCaller()
	if from.inRequest {
		return l.whole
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
	m := &Mount{scope: l.whole.scope, group: l.whole.group, byChi: from.byChi}
	m.handler = at.handler
	m.scope.place(m, from.stack)
	l.latest[at] = m
	return m
}
