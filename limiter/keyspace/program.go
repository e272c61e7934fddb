package keyspace

import "time"

// The bounds of a [Program]. With them, a call and its reply each fit in one frame between nodes.
const (
	MaxKeys       = 4096
	MaxBodyBytes  = 768 << 10
	MaxReplyBytes = 768 << 10
)

// Program is one atomic step on keys that have the same limiter.Subject.Lo.
type Program struct {
	Control
	// Keys holds the Subject.Hi of each key, without duplicates.
	Keys []uint64
	// Body is what the Runner runs.
	Body []byte
	// MaxLife is how long, in ms, a key without an expiry may be unused. 0 is DefaultMaxLife.
	MaxLife int64

	// Status and Reply are the outcome. Reply is valid if Status is Done.
	Status Status
	Reply  []byte

	// The other fields belong to the node that runs the program, and are not sent.

	// Runner is nil on a node that has none.
	Runner Runner
	// Now is the time of the run, in Unix ns.
	Now int64
	// Values has an element for each key. The table loads them, and the Runner changes them.
	Values []Value
	// Loaded holds the values from which the run began. The Runner must not change it.
	Loaded []Value
}

// Status is the outcome of a [Program]. The numbers travel between nodes.
type Status uint8

const (
	// Done means that the program has run, and its values are stored.
	Done Status = iota
	// Busy means that the program has changed nothing, because it did not finish in time.
	Busy
	// NoRunner means that the program has changed nothing, because its owner has no Runner.
	NoRunner
	// Changed means that the program has not run, because of [Control.Versions].
	Changed
	// computed means that a run without the table's lock has finished, and is not yet stored.
	computed
)

// Runner runs programs. It must be safe for concurrent use.
type Runner interface {
	// Run runs p.Body at p.Now: it changes p.Values, and appends at most MaxReplyBytes to p.Reply.
	// It reports whether it has finished. If not, or if the keys have changed meanwhile, both are
	// discarded, so Run must have no other effect.
	//
	// If within is 0, Run is called with a lock held. It must not block, and must give up after a
	// fraction of a millisecond. Otherwise it may take that long, including any wait for its turn.
	Run(p *Program, within time.Duration) (finished bool)
}

// NewRunner returns the Runner for a node. The Redis listener sets it when its package is
// initialized. In programs without that, it is nil.
var NewRunner func() Runner
