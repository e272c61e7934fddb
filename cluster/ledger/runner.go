package ledger

import (
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/ring"
)

const (
	// retryWriteAfter is the pause after a failed write, unless something waits for the next.
	retryWriteAfter = time.Second
	// sweepInterval spaces the sweeps while there are writes.
	sweepInterval = int64(100 * time.Millisecond)
	// minMaxCalls is the least default of Options.MaxCalls.
	minMaxCalls = 1 << 15
)

var (
	errNoStore = fmt.Errorf("%w: the owner has no data directory", cluster.ErrNotKept)
	errClosed  = fmt.Errorf("%w: the owner is shutting down", cluster.ErrNotKept)
)

// Runner runs a [Machine] on a node: it adds a lock, the clock and the disk. It is safe for concurrent use.
//
// These invariants hold:
//
//   - Once it has started, the machine is used only under mu, and nobody waits for the disk while holding mu.
//   - At most one goroutine calls Store.Write.
//   - The step that finishes a Pending closes its channel.
type Runner struct {
	system cluster.System
	store  Store
	// damaged is the result of Store.Load.
	damaged bool
	// restored are the partitions of which the store had entries.
	restored []int
	// messages signals that the machine has some, and hasMessages is set meanwhile.
	messages    chan struct{}
	hasMessages atomic.Bool
	hasEvents   chan struct{}
	hasIntents  chan struct{}
	writer      cluster.Group
	gatherer    gatherer // the writer's
	// writeBegan is the Instant.Mono at which the store's current write began, or 0.
	writeBegan atomic.Int64

	// mu guards the fields below.
	mu      sync.Mutex
	machine *Machine
	closed  bool
	// writing is set while the goroutine that writes is running.
	writing bool
	retry   cluster.Timer // nil before the first failed write
	sweptAt int64         // Instant.Mono
}

// Host is what a [Runner] runs on.
type Host struct {
	// Store is the disk. A node without one replicates in memory, and decides no call.
	Store Store
	// System supplies the time and the goroutines. Required.
	System cluster.System
	// Partitions is the number of the tables' partitions. Required.
	Partitions int
	// HasSockets makes a busy node read the requests that have arrived before it begins a commit.
	HasSockets bool
}

// NodeHost returns the Host of a real node. store may be nil.
func NodeHost(store Store, clock *cluster.Clock) Host {
	return Host{Store: store, System: cluster.NewSystem(clock), Partitions: ring.Partitions, HasSockets: true}
}

// Start is [Load] followed by [Runner.Start], on a real node.
func Start(o Options, store Store, clock *cluster.Clock) (*Runner, error) {
	r, err := Load(NodeHost(store, clock))
	if err != nil {
		return nil, err
	}
	r.Start(o)
	return r, nil
}

// Load reads the entries of the host's store.
func Load(h Host) (r *Runner, err error) {
	r = &Runner{
		system: h.System, store: h.Store, machine: New(Options{Partitions: h.Partitions}),
		writer: h.System.NewGroup(), gatherer: gatherer{system: h.System, hasSockets: h.HasSockets},
		messages: make(chan struct{}, 1), hasEvents: make(chan struct{}, 1), hasIntents: make(chan struct{}, 1),
	}
	if r.store != nil {
		r.damaged, err = r.store.Load(r.machine.Load)
	}
	return r, err
}

// Stored returns the number of counters that Load has found in an open period, so that the table can
// be sized for them. It is called before Start.
func (r *Runner) Stored() (counters int) {
	now := r.system.Now().Wall
	for p := range r.machine.options.Partitions {
		for key, value := range r.machine.Entries(p) {
			if isCounter(key) && value.End > now {
				counters++
			}
		}
	}
	return counters
}

// Start makes a loaded ledger ready for use. It fills in o's Partitions, Nonce and MaxCalls.
func (r *Runner) Start(o Options) {
	o.Partitions = r.machine.options.Partitions
	o.Nonce = r.system.Random()
	o.MaxCalls = max(maxKeysOf(o.Table)/2, minMaxCalls)
	r.Step(func(m *Machine, now limiter.Instant) {
		m.options = o
		r.restored = m.Loaded(now, r.damaged)
	})
}

// Store returns the node's disk, or nil if it has none.
func (r *Runner) Store() Store { return r.store }

// Restored returns the partitions of which the disk had entries at the start.
func (r *Runner) Restored() []int { return r.restored }

// Step calls step under the lock, and then starts what has become due.
func (r *Runner) Step(step func(m *Machine, now limiter.Instant)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := r.system.Now()
	step(r.machine, now)
	r.startWriteLocked(now)
	r.notifyLocked()
}

// startWriteLocked sees to it that the next batch is written, if one is due.
func (r *Runner) startWriteLocked(now limiter.Instant) {
	m := r.machine
	if !m.WantsWrite() || r.writing {
		return // the goroutine that writes looks for another batch before it ends
	}
	switch {
	case r.store == nil:
		m.TakeBatch()
		m.Written(now, nil)
	case r.closed:
		m.TakeBatch()
		m.Written(now, errClosed)
	default:
		r.writing = true
		r.writer.Go(r.write)
	}
}

// notifyLocked wakes the goroutines that wait for the results of a step.
func (r *Runner) notifyLocked() {
	m := r.machine
	for _, c := range m.TakeFinished() {
		if c.done != nil {
			close(c.done)
		}
	}
	if m.events.count > 0 {
		cluster.Signal(r.hasEvents)
	}
	if m.Intents() > 0 {
		cluster.Signal(r.hasIntents)
	}
	if len(m.outbox) > 0 {
		wasSignaled := r.hasMessages.Swap(true)
		if !wasSignaled {
			cluster.Signal(r.messages)
		}
	}
}

// write commits batches for as long as there are any.
func (r *Runner) write() {
	for more := true; more; {
		r.gatherer.gather(r.batchSize)

		var entries map[Key]Value
		r.Step(func(m *Machine, now limiter.Instant) {
			if now.Mono-r.sweptAt >= sweepInterval {
				r.sweptAt = now.Mono
				m.Sweep(now)
			}
			entries = m.TakeBatch()
		})
		r.gatherer.lastBatch = len(entries)
		var err error
		if len(entries) > 0 {
			r.writeBegan.Store(r.system.Now().Mono)
			err = r.store.Write(entries)
			r.writeBegan.Store(0)
		}
		r.Step(func(m *Machine, now limiter.Instant) {
			m.Written(now, err)
			if err != nil {
				r.retryLaterLocked()
			}
			more = m.WantsWrite()
			r.writing = more
		})
	}
}

func (r *Runner) batchSize() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.machine.disk.next.entries)
}

func (r *Runner) retryLaterLocked() {
	switch {
	case r.closed:
	case r.retry == nil:
		r.retry = r.system.AfterFunc(retryWriteAfter, func() { r.Sync() })
	default:
		r.retry.Reset(retryWriteAfter)
	}
}

// HasIntents returns a channel that receives a value after each step that leaves the node with intents.
func (r *Runner) HasIntents() <-chan struct{} { return r.hasIntents }

// Messages returns a channel that receives a value when TakeMessages has some. Its one reader may
// also send to it, to wake itself.
func (r *Runner) Messages() chan struct{} { return r.messages }

// TakeMessages is [Machine.TakeMessages]. It is cheap if there are none, but does not wait for a step in progress.
func (r *Runner) TakeMessages() []*Message {
	if !r.hasMessages.Load() {
		return nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.hasMessages.Store(false)
	return r.machine.TakeMessages()
}

// Close refuses further calls, and writes what is left. It does not close the store.
func (r *Runner) Close() {
	r.Sync()
	r.Step(func(*Machine, limiter.Instant) {
		r.closed = true
		if r.retry != nil {
			r.retry.Stop()
		}
	})
	r.writer.Wait()
	r.gatherer.close()
}
