package scenario

import (
	"slices"
	"sync"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/testcluster"
)

// memberState is a node's state, as set by the scenario.
type memberState int

const (
	running memberState = iota
	paused
	killed
	stopped // it has left gracefully
)

// member is one node of the scenario, across its restarts.
type member struct {
	name    string
	node    *testcluster.Node // the latest run
	options testcluster.NodeOptions
	state   memberState
	// leftUnnoticed is set if the others may not know that a run of this node has ended for
	// good: it left while they could not reach it, or moved to another cluster. It may then stay
	// on their ring or not.
	leftUnnoticed bool
	exit          exitState
	// interruptions counts the kills, pauses and resumes, which void the node's calls in flight.
	interruptions int
	// busy counts the calls that are being made through the node.
	busy sync.WaitGroup
	// calls counts the calls made through the node since the scenario began.
	calls    int
	forwards forwardCounter
}

func (m *member) owner() bool { return m.options.Role != cluster.RoleClient }

// placed reports whether the node should be on the ring. A crash removes it only if it has exited.
func (m *member) placed() bool { return m.owner() && m.state != stopped && m.exit == notExited }

// placeUncertain reports whether the cluster with the given label is free to keep the node on its
// ring or to drop it.
func (m *member) placeUncertain(label string) bool {
	// A node that has moved must join its new cluster, whatever the old one makes of it.
	if m.state == running && m.options.Label == label {
		return false
	}
	return m.leftUnnoticed || m.exit == exitUncertain
}

// down reports whether the node is a dead owner that has not been dropped.
func (m *member) down() bool { return m.owner() && m.state == killed && m.exit != exitComplete }

// settled reports whether the node is ready, has the counters of its keys, and none
// of others'.
func (m *member) settled() bool {
	r := m.node.Readiness()
	return r.Ready && !slices.ContainsFunc(r.Conditions, func(c cluster.Condition) bool { return c.Name == "settled" && !c.OK })
}

// forwardCounter is a murmurate.Observer that counts the forwarded calls of one node.
type forwardCounter struct {
	mu       sync.Mutex
	forwards map[string]int // by outcome, since the run began
	reported map[string]int // the part that unreported has already returned
}

// Decision implements murmurate.Observer.
func (*forwardCounter) Decision(string, string, limiter.Source) {}

// Denied implements murmurate.Observer.
func (h *forwardCounter) Denied(string, string) {}

// UnknownTier implements murmurate.Observer.
func (h *forwardCounter) UnknownTier(string) {}

func (h *forwardCounter) QuotaUsed(string, string, float64, time.Duration) {}

// Settlement implements murmurate.Observer.
func (h *forwardCounter) Settlement(string) {}

// Forward implements murmurate.Observer.
func (h *forwardCounter) Forward(outcome string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.forwards == nil {
		h.forwards = make(map[string]int)
		h.reported = make(map[string]int)
	}
	h.forwards[outcome]++
}

// total returns the number of forwards with the given outcome.
func (h *forwardCounter) total(outcome cluster.Forwarded) int {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.forwards[string(outcome)]
}

// unreported returns the number of forwards with the given outcome since it was last called for
// that outcome.
func (h *forwardCounter) unreported(outcome cluster.Forwarded) int {
	h.mu.Lock()
	defer h.mu.Unlock()
	n := h.forwards[string(outcome)] - h.reported[string(outcome)]
	if n > 0 {
		h.reported[string(outcome)] += n
	}
	return n
}
