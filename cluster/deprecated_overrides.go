package cluster

import (
	"context"
	"log/slog"
	"time"

	"github.com/murmurate/murmurate/internal/cluster/overrides"
	"github.com/murmurate/murmurate/limiter"
)

// Override is one record of [Overrides].
//
// Deprecated: Use policy.RuntimeOverride.
type Override struct {
	// Subject is the key that it applies to.
	Subject limiter.Subject
	// Value is the encoded override. It must not be modified.
	Value []byte
	// Node is where it was set.
	Node string
	// Expires is when it ends. Zero: never.
	Expires time.Time
	// Counter tells apart the versions that one node has set for one subject.
	Counter uint64
}

// Over reports whether o is a later version than other.
func (o *Override) Over(other *Override) bool {
	return (*overrides.Override)(o).Over((*overrides.Override)(other))
}

// Left returns how long o stays in force, at least 1 ns, or 0 if it never expires.
func (o *Override) Left() time.Duration { return (*overrides.Override)(o).Left() }

// OverrideStore keeps overrides on disk.
//
// Deprecated: Set murmurate.Options.DataDir.
type OverrideStore interface {
	// Put stores all of records durably, or none. A nil value deletes a record.
	Put(records map[string][]byte) error
}

// OverridesOptions configure [Overrides].
//
// Deprecated: Use murmurate.Options.
type OverridesOptions struct {
	// Node is this node's id. Required.
	Node string
	// Store keeps the overrides across a restart. Nil: a restarted node gets them from the others.
	Store OverrideStore
	// Saved holds the records that Store had at the start.
	Saved map[string][]byte
	// Changed is called with the subjects whose override was set or removed, before the change
	// is acknowledged. Calls can arrive out of order, so use Get for the current value. It may be nil.
	Changed func(subjects []limiter.Subject)
	// Logger receives read and write errors. Nil discards them.
	Logger *slog.Logger
}

// Overrides is the replicated map of run-time overrides, from subjects to values. Every node holds
// all of it and sends its changes to the others. The last write wins.
// See docs/internals/cluster-runtime.md.
//
// It is safe for concurrent use.
//
// Deprecated: Use murmurate.Node.SetOverride and the related methods.
type Overrides overrides.Overrides

func (m *Overrides) impl() *overrides.Overrides { return (*overrides.Overrides)(m) }

// NewOverrides returns the map, loaded from o.Saved.
//
// Deprecated: Use murmurate.Node.SetOverride and the related methods.
func NewOverrides(o OverridesOptions) *Overrides {
	return (*Overrides)(overrides.New(overrides.Options{
		Node: o.Node, Store: o.Store, Saved: o.Saved, Changed: o.Changed, Logger: o.Logger,
	}))
}

// Start begins expiring overrides and storing other nodes' changes in the background, until Close.
func (m *Overrides) Start() { m.impl().Start() }

// Close stops the background work, and stores the latest changes unless ctx ends first. It is not
// idempotent.
func (m *Overrides) Close(ctx context.Context) error { return m.impl().Close(ctx) }

// Set stores value for subject, and removes the overrides of the subjects in instead. An expiresIn
// of 0 means never. The change is durable when Set returns, and goes to the other nodes with the
// next message to each.
//
// Set fails with ErrOverridesFull, ErrOverridesClosed or the store's error, or if value is longer than
// MaxOverrideBytes. Nothing has changed then.
func (m *Overrides) Set(subject limiter.Subject, value []byte, expiresIn time.Duration, instead ...limiter.Subject) (Override, error) {
	o, err := m.impl().Set(subject, value, expiresIn, instead...)
	return Override(o), err
}

// Remove deletes the overrides of the subjects, and reports whether there were any. The change is
// durable when Remove returns. After an error nothing has changed.
func (m *Overrides) Remove(subjects ...limiter.Subject) (bool, error) {
	return m.impl().Remove(subjects...)
}

// Get returns the override in force for subject.
func (m *Overrides) Get(subject limiter.Subject) (Override, bool) {
	o, ok := m.impl().Get(subject)
	return Override(o), ok
}

// All returns the overrides in force, sorted by subject.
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

// Head returns the sequence number of the newest change, or 0 before the first. Overrides that
// were loaded from the store count as changes, so peers receive them too.
func (m *Overrides) Head() uint64 { return m.impl().Head() }

// Since appends to b the records that changed after the given sequence number, in order. It stops
// at limit bytes, but appends at least one. upTo is the sequence number that the result covers.
func (m *Overrides) Since(b []byte, after uint64, limit int) (out []byte, upTo uint64) {
	return m.impl().Since(b, after, limit)
}

// Merge applies the records from another node's Since. After an error none was applied.
func (m *Overrides) Merge(records []byte) error { return m.impl().Merge(records) }
