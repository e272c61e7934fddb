package overrides

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/cluster/overrides/internal/replica"
	"github.com/murmurate/murmurate/internal/base/uptime"
	"github.com/murmurate/murmurate/limiter"
)

var errValueTooLong = fmt.Errorf("an override takes at most %d bytes", cluster.MaxOverrideBytes)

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
	return cmp.Or(cmp.Compare(o.Counter, other.Counter), cmp.Compare(o.Node, other.Node)) > 0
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
// design/cluster-runtime.md.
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

	mu      sync.Mutex
	closed  bool
	clock   clock
	replica *replica.Replica
	// sweepDue is the replica's SweepDue after the latest step.
	sweepDue time.Duration
	// reportedSleep is the part of clock.slept that Options.Changed has heard of.
	reportedSleep time.Duration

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
	process := rand.Uint64() //nolint:gosec // it must be unique, not secret
	m := &Overrides{
		o:          o,
		clock:      newClock(uptime.Suspended),
		closing:    make(chan struct{}),
		replica:    replica.New(replica.Config{Node: o.Node, Process: process, Stored: o.Store != nil, Confined: o.Confined}),
		dirty:      make(chan struct{}, 1),
		reschedule: make(chan struct{}, 1),
	}
	m.step(func(now time.Duration) {
		for _, err := range m.replica.Load(now, time.Now(), o.Saved) {
			o.Logger.Warn("ignoring a stored override that cannot be read", "error", err)
		}
	})
	m.o.Saved = nil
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
	m.replica.MarkDormantUnsaved()
	m.mu.Unlock()
	for ctx.Err() == nil && m.o.Store != nil {
		if more, err := m.flush(); !more || err != nil {
			return err
		}
	}
	return nil
}

// step runs change, which changes the replica, and then acts on what has changed.
func (m *Overrides) step(change func(now time.Duration)) {
	output := m.stepUnderLock(change)
	for _, node := range output.PutAside {
		m.o.Logger.Warn("a node of another cluster has reset a policy; that applies here only if this node joins that cluster", "reset_on", node)
	}
	if len(output.Changed) > 0 {
		m.o.Changed(output.Changed)
	}
}

func (m *Overrides) stepUnderLock(change func(now time.Duration)) replica.Output {
	m.mu.Lock()
	defer m.mu.Unlock()
	now := m.clock.now()
	change(now)

	m.head.Store(m.replica.Head())
	m.count.Store(int64(m.replica.Stats().InForce))
	if m.replica.HasUnsaved() {
		cluster.Signal(m.dirty)
	}
	due := m.replica.SweepDue(now)
	if due < m.sweepDue {
		cluster.Signal(m.reschedule)
	}
	m.sweepDue = due

	output := m.replica.TakeOutput()
	if m.reportedSleep != m.clock.slept {
		m.reportedSleep = m.clock.slept
		cluster.Signal(m.reschedule) // the timer has not counted the sleep
		for _, o := range m.replica.All() {
			output.Changed = append(output.Changed, o.Subject) // its Expires may be earlier
		}
	}
	return output
}

// Get returns the override for subject, if one is in force.
func (m *Overrides) Get(subject limiter.Subject) (Override, bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	o, found := m.replica.Get(subject)
	if !found {
		return Override{}, false
	}
	return m.overrideLocked(&o), true
}

// All returns the overrides in force, sorted by subject.
func (m *Overrides) All() []Override {
	m.mu.Lock()
	defer m.mu.Unlock()
	held := m.replica.All()
	all := make([]Override, len(held))
	for i := range held {
		all[i] = m.overrideLocked(&held[i])
	}
	return all
}

// Len returns the number of overrides in force.
func (m *Overrides) Len() int { return int(m.count.Load()) }

func (m *Overrides) overrideLocked(held *replica.Override) Override {
	o := Override{Subject: held.Subject, Value: held.Value, Node: held.Node, Counter: held.Counter}
	if held.Expires != replica.Never {
		o.Expires = m.clock.timeAt(held.Expires)
	}
	return o
}
