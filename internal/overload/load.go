package overload

import (
	"time"

	"github.com/murmurate/murmurate/internal/timing"
)

const (
	// MinDelay is the shortest scheduling delay that counts. The usual timeouts allow for shorter ones.
	MinDelay = 75 * time.Millisecond
	// MaxDelay is the longest.
	MaxDelay = timing.MaxDelay
	// MaxSlack is the slack at that delay.
	MaxSlack = timing.MaxSlack
)

// Load is how busy a node has been in the last few seconds. The zero value means idle.
type Load struct {
	// Delay is how long the goroutines of this process wait for a processor. It is rounded down to 0 or to
	// MinDelay times a power of two, so that it seldom changes.
	Delay time.Duration
	// PeerDelay is the longest Delay of another owner.
	PeerDelay time.Duration
	// Queue is what checks wait for before they start.
	Queue Backlog
}

// Backlog is the reason why checks wait in a node's queue.
type Backlog uint8

const (
	// Empty means that checks start at once.
	Empty Backlog = iota
	// ForOwners means that too many calls are in flight.
	ForOwners
	// ForCPU means that so many checks arrive that they start in turns.
	ForCPU
)

// Slack returns how much longer than usual a peer may be silent before it counts as failed.
func (l Load) Slack() time.Duration { return timing.Slack(l.Delay, l.PeerDelay) }

// ShortOfCPU reports whether this node should avoid the work that it can do without.
func (l Load) ShortOfCPU() bool { return l.Delay > 0 || l.Queue == ForCPU }

// Idle reports whether neither this node nor another owner is busy.
func (l Load) Idle() bool { return l == Load{} }
