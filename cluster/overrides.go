package cluster

import (
	"context"
	"log/slog"
	"time"

	"github.com/murmurate/murmurate/internal/cluster/overrides"
	"github.com/murmurate/murmurate/limiter"
)

// MaxOverrides is how many overrides can be in force. What two sides of a cut
// have set can be more together.
const MaxOverrides = 10_000

// MaxOverrideBytes bounds the value of an override.
const MaxOverrideBytes = 8 << 10

// Errors of an override that is not set.
var (
	// ErrOverridesFull means that as many are in force as there can be.
	ErrOverridesFull = overrides.ErrOverridesFull
	// ErrOverridesClosed means that they are closed.
	ErrOverridesClosed = overrides.ErrOverridesClosed
)

// Override is one that is in force.
type Override struct {
	// Subject is whom it is for.
	Subject limiter.Subject
	// Value is what was set; only read.
	Value []byte
	// Node is where it was set.
	Node string
	// Expires is when it ends; zero: at no time.
	Expires time.Time
	// Counter tells what was set for one subject on one node apart.
	Counter uint64
}

// Over reports whether o was said after other, by the order of all that is
// said.
func (o *Override) Over(other *Override) bool {
	return (*overrides.Override)(o).Over((*overrides.Override)(other))
}

// Left is how long o stays in force, at least 1 ns; 0: for good.
func (o *Override) Left() time.Duration { return (*overrides.Override)(o).Left() }

// OverrideStore keeps overrides on disk.
type OverrideStore interface {
	// Put has made records durable when it returns nil: all of them, or none. A
	// nil value takes a record away.
	Put(records map[string][]byte) error
}

// OverridesOptions configure [Overrides].
type OverridesOptions struct {
	// Node is this node's id. Required.
	Node string
	// Store keeps the overrides over a restart. Nil: the other nodes do.
	Store OverrideStore
	// Saved is what Store has been given before.
	Saved map[string][]byte
	// Changed is called with those for whom something else is in force now, or
	// nothing, and before the change is acknowledged to anybody. Calls may
	// overtake each other: Get says what holds. Nil: nobody needs to know.
	Changed func(subjects []limiter.Subject)
	// Logger hears of what cannot be read or written. Nil: nobody does.
	Logger *slog.Logger
}

// Overrides are the overrides that were set at run time: a map from subjects
// to values that every node holds whole, and that becomes equal everywhere by
// telling the others every change. The last word wins. See RUNTIME.md.
//
// It is safe for concurrent use.
type Overrides overrides.Overrides

func (m *Overrides) impl() *overrides.Overrides { return (*overrides.Overrides)(m) }

// NewOverrides takes up what was saved.
func NewOverrides(o OverridesOptions) *Overrides {
	return (*Overrides)(overrides.New(overrides.Options{
		Node: o.Node, Store: o.Store, Saved: o.Saved, Changed: o.Changed, Logger: o.Logger,
	}))
}

// Start begins what goes on in the background: what has expired ends, and what
// others say is saved. The caller ends it with Close.
func (m *Overrides) Start() { m.impl().Start() }

// Close ends what goes on in the background. Until ctx ends, it saves what was
// heard from others last. It is not idempotent.
func (m *Overrides) Close(ctx context.Context) error { return m.impl().Close(ctx) }

// Set puts value in force for subject on this node, and ends what is in force
// for others that it takes the place of. It is durable when Set returns. The
// other nodes follow when they are next told something. expiresIn 0: until it
// is removed.
//
// ErrOverridesFull, or the store's error: nothing has changed.
func (m *Overrides) Set(subject limiter.Subject, value []byte, expiresIn time.Duration, instead ...limiter.Subject) (Override, error) {
	o, err := m.impl().Set(subject, value, expiresIn, instead...)
	return Override(o), err
}

// Remove ends what is in force for the subjects, and reports whether anything
// was. It is durable when Remove returns. With an error nothing has changed.
func (m *Overrides) Remove(subjects ...limiter.Subject) (bool, error) {
	return m.impl().Remove(subjects...)
}

// Get returns what is in force for subject.
func (m *Overrides) Get(subject limiter.Subject) (Override, bool) {
	o, ok := m.impl().Get(subject)
	return Override(o), ok
}

// All returns what is in force, by subject.
func (m *Overrides) All() []Override {
	inForce := m.impl().All()
	all := make([]Override, len(inForce))
	for i, o := range inForce {
		all[i] = Override(o)
	}
	return all
}

// Len is the number of overrides in force.
func (m *Overrides) Len() int { return m.impl().Len() }

// Head is the number of the newest change, 0 before the first. Saved overrides
// are changes too: peers are told of them.
func (m *Overrides) Head() uint64 { return m.impl().Head() }

// Since appends to b the records that changed after the given number, in that
// order, as far as limit bytes go, and at least one. upTo is the number up to
// which whoever reads it then knows everything.
func (m *Overrides) Since(b []byte, after uint64, limit int) (out []byte, upTo uint64) {
	return m.impl().Since(b, after, limit)
}

// Merge takes in what another node's Since gave. With an error nothing was
// taken in.
func (m *Overrides) Merge(records []byte) error { return m.impl().Merge(records) }
