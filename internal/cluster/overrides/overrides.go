package overrides

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/murmurate/murmurate/internal/base/resources"
	"github.com/murmurate/murmurate/limiter"
)

// MaxOverrides is the maximum number of overrides in force. It can be exceeded when the two
// sides of a network split merge.
const MaxOverrides = 10_000

// Errors returned when an override cannot be set.
var (
	// ErrOverridesFull means that the change would exceed MaxOverrides.
	ErrOverridesFull = fmt.Errorf("%w: %d overrides that were set at run time are in force, which is the maximum: remove some, let them expire, or move lasting ones to the configuration", resources.ErrOverridesFull, MaxOverrides)
	// ErrOverridesClosed means that Close has been called.
	ErrOverridesClosed = errors.New("the overrides are closed")
	errValueTooLong    = fmt.Errorf("an override takes at most %d bytes", MaxOverrideBytes)
)

// Override is an override that is in force.
type Override struct {
	// Subject is the key that the override applies to.
	Subject limiter.Subject
	// Value is the value that was set. Callers must not modify it.
	Value []byte
	// Node is the ID of the node on which the override was set.
	Node string
	// Expires is when the override ends, or zero if it is permanent.
	Expires time.Time
	// Counter and Node together are the override's version.
	Counter uint64
}

// Over reports whether o has a higher version than other. Versions of different subjects are
// comparable.
func (o *Override) Over(other *Override) bool {
	return version{o.Counter, o.Node}.newerThan(version{other.Counter, other.Node})
}

// Left returns how long o stays in force, at least 1 ns, or 0 if it is permanent.
func (o *Override) Left() time.Duration {
	if o.Expires.IsZero() {
		return 0
	}
	return max(time.Until(o.Expires), 1)
}

// Store keeps overrides on disk.
type Store interface {
	// Put writes all records durably, or none if it returns an error. A nil value deletes a
	// record.
	Put(records map[string][]byte) error
}

// Options configure [Overrides].
type Options struct {
	// Node is this node's ID. Required.
	Node string
	// Store keeps the overrides across restarts. If it is nil, a restarted node gets them from
	// its peers.
	Store Store
	// Saved holds the records that Store had at startup.
	Saved map[string][]byte
	// Changed, if not nil, is called with the subjects whose override was set, replaced,
	// removed or has expired, before the change is acknowledged. Calls can arrive out of
	// order, so use Get for the current value.
	Changed func(subjects []limiter.Subject)
	// Confined, if not nil, reports whether a value holds only in the cluster in which it was set; see
	// [Overrides.Enter]. Such a record must be permanent, and never be removed.
	Confined func(value []byte) bool
	// Now is the clock that orders the changes of different nodes. The default is time.Now.
	Now func() time.Time
	// Logger, if not nil, receives errors from reading and writing the store.
	Logger *slog.Logger
}

// Overrides is a replicated map from subjects to the overrides set at run time. Every node
// holds the whole map and sends each change to the others. The highest version wins. See
// docs/internals/cluster-runtime.md.
//
// It is safe for concurrent use.
type Overrides struct {
	o       Options
	head    atomic.Uint64 // number of the newest change
	count   atomic.Int64  // number of overrides in force
	closing chan struct{}
	running sync.WaitGroup

	// saving serializes writes to the store, so that an older record never overwrites a newer
	// one. It is locked before mu.
	saving sync.Mutex

	mu         sync.Mutex
	closed     bool
	records    map[limiter.Subject]*record
	changes    changeLog
	tombstones int    // number of tombstones: records that were removed or have expired
	counter    uint64 // highest version counter seen
	floor      uint64 // highest version counter of a deleted tombstone
	// dormant are stored overrides that expired while the node was down, going by
	// a wall clock that may be wrong. They do not apply, but they stay on disk as
	// they are, and peers are not told that they have ended.
	dormant map[limiter.Subject]version
	loaded  time.Time // when the store was read
	// unsaved holds the subjects whose stored record is out of date.
	unsaved map[limiter.Subject]struct{}
	// nextExpiry is the earliest time at which an override expires, or zero if none does.
	nextExpiry time.Time
	confinement

	dirty      chan struct{} // signals that there are unsaved records; capacity 1
	reschedule chan struct{} // signals that the next sweep is due earlier; capacity 1
}

// New returns an Overrides that holds the records in o.Saved.
func New(o Options) *Overrides {
	if o.Changed == nil {
		o.Changed = func([]limiter.Subject) {}
	}
	if o.Now == nil {
		o.Now = time.Now
	}
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	m := &Overrides{
		o:          o,
		closing:    make(chan struct{}),
		records:    make(map[limiter.Subject]*record),
		dormant:    make(map[limiter.Subject]version),
		unsaved:    make(map[limiter.Subject]struct{}),
		dirty:      make(chan struct{}, 1),
		reschedule: make(chan struct{}, 1),
	}
	m.byCluster = make(map[uint64]latestUpdates)
	m.load()
	return m
}

// Start starts the goroutines that expire overrides and save changes from peers. The caller
// must call Close to stop them.
func (m *Overrides) Start() {
	m.running.Go(m.expireLoop)
	if m.o.Store != nil {
		m.running.Go(m.saveLoop)
	}
}

// Close stops the background goroutines, and then saves unsaved records until ctx ends. It
// must be called only once.
func (m *Overrides) Close(ctx context.Context) error {
	close(m.closing)
	m.running.Wait()
	m.mu.Lock()
	m.closed = true
	m.mu.Unlock()
	for ctx.Err() == nil && m.o.Store != nil {
		if more, err := m.flush(); !more || err != nil {
			return err
		}
	}
	return nil
}

// notify calls Options.Changed if anything changed. The caller must not hold mu.
func (m *Overrides) notify(changed []limiter.Subject) {
	if len(changed) > 0 {
		m.o.Changed(changed)
	}
}

// Get returns the override for subject, if one is in force.
func (m *Overrides) Get(subject limiter.Subject) (Override, bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	r := m.records[subject]
	if r == nil || !r.inForce() {
		return Override{}, false
	}
	return r.override(subject), true
}

// All returns the overrides in force, sorted by subject.
func (m *Overrides) All() []Override {
	m.mu.Lock()
	defer m.mu.Unlock()
	all := make([]Override, 0, m.count.Load())
	for subject, r := range m.records {
		if r.inForce() {
			all = append(all, r.override(subject))
		}
	}
	slices.SortFunc(all, func(a, b Override) int {
		return cmp.Or(cmp.Compare(a.Subject.Hi, b.Subject.Hi), cmp.Compare(a.Subject.Lo, b.Subject.Lo))
	})
	return all
}

// Len returns the number of overrides in force.
func (m *Overrides) Len() int { return int(m.count.Load()) }

func (r *record) override(subject limiter.Subject) Override {
	return Override{Subject: subject, Value: r.value, Node: r.node, Expires: r.expires, Counter: r.counter}
}
