package journal

import (
	"log/slog"
	"sync"
	"time"

	"github.com/murmurate/murmurate/internal/cluster/ledger"
	"github.com/murmurate/murmurate/internal/invariants"
	"github.com/murmurate/murmurate/limiter"
)

// Counters stores the usage of durable counters. The stored value, called the mark, is at least
// the acknowledged usage and at most one reserved chunk more; see [Counters.Keep]. After
// [Counters.Close], it equals the usage. Counters is safe for concurrent use.
//
// Deprecated: Use murmurate.Start with Options.DataDir, which stores durable counts itself.
type Counters struct {
	records *Records
	log     *slog.Logger
	now     func() int64 // Unix ns; if it steps back, the user of c calls Reopen
	running *runningTime
	// wentBack is set at the start if the history shows that the clock was once ahead.
	wentBack bool

	// groups keeps a commit from starting in the middle of a group of changes. Each open group holds
	// a read lock, and startBatch takes the write lock, before mu.
	groups sync.RWMutex

	// mu guards the fields below, apart from the channels. The types mark and marks list the invariants.
	mu      sync.Mutex
	marks   marks
	refunds map[limiter.CounterID]refund // refunds that are not written yet
	next    *batch                       // collects the changes for the next commit
	writing *batch                       // the latest batch whose commit has started
	stats   Stats
	retries map[limiter.CounterID]struct{}  // stale marks whose write failed
	future  map[limiter.CounterID][]counter // windows that were used while the clock was ahead
	// versions has the keys of the versions that a node's ledger has stored, by ring.Partition.
	versions map[int][]limiter.CounterID
	// lapsed are the stored windows that had ended at the start. Reopen needs them, and
	// they are dropped after an hour.
	lapsed map[limiter.CounterID]counter
	// handedOff are restored windows that another node has taken. A joining node
	// hands off its counters before it gets its partitions back.
	handedOff map[limiter.CounterID]limiter.Window
	taking    [limiter.MaxCharges]*mark // scratch space of TakeWithin

	wake   chan struct{} // holds a token when there is something to write
	closed chan struct{} // closed by Close
	ended  chan struct{} // closed when the flusher has ended
}

// Stats holds the counts of a [Counters] since it was opened.
//
// Deprecated: Use murmurate.Start with Options.DataDir, and the metrics of package observe.
type Stats struct {
	// Syncs counts the commits, each of which waits for the disk once.
	Syncs int64
	// Records counts the counters written by those commits.
	Records int64
	// Failures counts the commits that failed.
	Failures int64
}

// batch is what one commit writes.
type batch struct {
	counters []limiter.CounterID // may contain duplicates
	done     chan struct{}       // closed when it is on disk, or has failed
	err      error               // the commit's error; valid once done is closed
	journal  *Journal
	// waitFunc is the method value of wait, allocated once for all callers.
	waitFunc func(within time.Duration) error
}

func newBatch(j *Journal) *batch {
	b := &batch{journal: j, done: make(chan struct{})}
	b.waitFunc = b.wait
	return b
}

// chunkOf returns how much of a limit is reserved in advance: 0.1%, and at least 1.
func chunkOf(count int64) int64 { return max(count/1000, 1) }

// Keep ensures that the stored mark of a counter is at least w.Used in w's window. count is the
// limit's count. If the mark is already on disk, Keep returns nil. Otherwise it returns a
// function that waits at most within for the write, and returns an error if that fails or takes
// longer.
//
// Keep reserves a chunk in advance, 0.1% of count and at least 1, and reserves the next when
// half of it is used. So few calls have to wait.
func (c *Counters) Keep(id limiter.CounterID, w limiter.Window, count int64) (kept func(within time.Duration) error) {
	c.mu.Lock()
	defer c.mu.Unlock()

	m := c.markOfLocked(id, w)
	c.recordUsageLocked(id, m, w.Used, count)

	switch {
	case w.Used <= m.durable:
		return nil
	case w.Used <= m.writing.count():
		// The commit in progress covers this usage, so the caller need not wait for the next.
		return c.writing.waitFunc
	case w.Used > m.pending.count():
		c.scheduleLocked(id, m, reservedMark(w.Used, count))
	}
	return c.next.waitFunc
}

// BeginGroup makes the changes until [Counters.EndGroup] part of one commit, so that a crash keeps
// all of them or none. Meanwhile the caller must not wait for a write or begin another group.
func (c *Counters) BeginGroup() { c.groups.RLock() }

// EndGroup lets the changes since [Counters.BeginGroup] be written.
func (c *Counters) EndGroup() { c.groups.RUnlock() }

// recordUsageLocked records a counter's usage. It schedules the next chunk if the stored mark covers
// the usage with less than half a chunk to spare.
func (c *Counters) recordUsageLocked(id limiter.CounterID, m *mark, used, limit int64) {
	m.counted = max(m.counted, used)

	nearlyUsedUp := used <= m.durable && used > m.durable-chunkOf(limit)/2
	ahead := reservedMark(used, limit)
	alreadyReserved := m.writing.count() >= ahead || m.pending.count() >= ahead
	if nearlyUsedUp && !alreadyReserved {
		c.scheduleLocked(id, m, ahead)
	}
}

// Lower sets a counter's usage to what read returns, after a reset or when less was charged than
// was passed to Keep. It calls read under the lock that Keep takes. count and the result are as
// for [Counters.Keep].
func (c *Counters) Lower(id limiter.CounterID, read func() limiter.Window, count int64) (kept func(within time.Duration) error) {
	c.mu.Lock()
	defer c.mu.Unlock()

	w := read()
	if c.marks.get(id) == nil {
		return nil // it is not on disk
	}
	m := c.markOfLocked(id, w)
	m.counted = w.Used

	to := reservedMark(w.Used, count)
	covered := !m.stale && w.Used <= m.durable
	if covered && m.highest() <= to {
		return nil // the stored mark is within a chunk of the usage, and no write will raise it further
	}
	c.lowerLocked(id, m, to)
	return c.next.waitFunc
}

// lowerLocked is like scheduleLocked, for a value that may be less than the stored one.
func (c *Counters) lowerLocked(id limiter.CounterID, m *mark, to int64) {
	// A later Keep must not rely on the higher value that is on disk or being written, because this
	// write is about to replace it.
	m.durable = min(m.durable, to)
	m.writing = noTarget
	m.stale = true
	c.scheduleLocked(id, m, to)
}

// reservedMark returns the mark to store for a usage, including the reserved chunk.
func reservedMark(used, count int64) int64 {
	if used == 0 {
		return 0
	}
	return used + chunkOf(count) - 1
}

// markOfLocked returns a counter's mark in w's window, creating or resetting it if necessary. If w is
// unused, an existing mark keeps its window.
func (c *Counters) markOfLocked(id limiter.CounterID, w limiter.Window) *mark {
	m := c.marks.get(id)
	if m == nil {
		// A window that has already ended was handed over by a node with another clock.
		inherited := w.End <= c.now()
		m = c.marks.add(id, mark{end: w.End, inherited: inherited})
	}
	if invariants.Enabled {
		c.checkInvariantsLocked(m)
	}

	newWindow := m.end != w.End && w.Used > 0
	if newWindow {
		if m.inherited && m.end <= c.now() {
			// The old window may only seem to have ended, if this process's clock is ahead.
			edits := make(changes)
			c.retireEndedLocked(edits, id, m)
			c.records.journal.backlog.add(edits)
		}
		*m = mark{end: w.End, stale: true}
	}
	return m
}

// scheduleLocked sets the value that the next batch writes for a counter, and wakes the flusher.
// If a node's ledger has stored a version for the partition, that no longer describes its counts,
// and is deleted.
func (c *Counters) scheduleLocked(id limiter.CounterID, m *mark, to int64) {
	c.dropVersionLocked(id)
	if m.pending == noTarget {
		c.next.counters = append(c.next.counters, id)
	}
	m.pending = targetOf(to)
	if invariants.Enabled {
		c.checkInvariantsLocked(m)
	}

	select {
	case c.wake <- struct{}{}:
	default:
	}
}

// wait waits at most within for b to be written, and returns the commit's error or errSlow.
func (b *batch) wait(within time.Duration) error {
	select {
	case <-b.done:
		return b.err
	default:
	}

	timer := time.NewTimer(within)
	defer timer.Stop()
	select {
	case <-b.done:
		return b.err
	case <-timer.C:
		if within > 0 { // a zero timeout is no evidence of a slow disk
			b.journal.timedOut()
		}
		return errSlow
	}
}

// Stats returns the counts so far.
func (c *Counters) Stats() Stats {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.stats
}

// Len returns the number of counters in the journal.
func (c *Counters) Len() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.marks.count
}

// Counters is [Journal.CountersBy] with a clock that starts at now, in Unix ns,
// and ignores steps of the wall clock.
//
// Deprecated: Use murmurate.Start with Options.DataDir, which stores durable counts itself.
func (j *Journal) Counters(log *slog.Logger, now int64, partition func(limiter.Subject) int) (*Counters, error) {
	start := time.Now()
	return j.CountersBy(log, func() int64 { return now + int64(time.Since(start)) }, partition)
}

// CountersBy loads the durable counters whose window is open. now is the clock that ends
// windows, in Unix ns; if it steps back, call [Counters.Reopen]. partition maps a subject to its
// partition, the unit in which counters change owner. Call CountersBy once, and call
// [Counters.Close] before closing the journal.
//
// Deprecated: Use murmurate.Start with Options.DataDir, which stores durable counts itself.
func (j *Journal) CountersBy(log *slog.Logger, now func() int64, partition func(limiter.Subject) int) (*Counters, error) {
	c := &Counters{
		records:   j.Bucket(counterBucket),
		log:       log,
		now:       now,
		marks:     newMarks(partition),
		refunds:   make(map[limiter.CounterID]refund),
		retries:   make(map[limiter.CounterID]struct{}),
		future:    make(map[limiter.CounterID][]counter),
		handedOff: make(map[limiter.CounterID]limiter.Window),
		versions:  make(map[int][]limiter.CounterID),
		running:   &runningTime{journal: j, now: now},
		next:      newBatch(j),
		wake:      make(chan struct{}, 1),
		closed:    make(chan struct{}),
		ended:     make(chan struct{}),
	}
	if err := c.load(now()); err != nil {
		return nil, err
	}
	go c.runFlusher()
	return c, nil
}

// load reads the counters. It succeeds on a disk that cannot be written.
func (c *Counters) load(now int64) error {
	j := c.records.journal
	history, err := c.readOpenHistory(now)
	if err != nil {
		return err
	}

	// No other goroutine has c yet, so the methods that need its lock are safe to call.
	ended, err := c.replayLocked(now)
	if err != nil {
		return err
	}
	edits := make(changes)
	c.loadHistoryLocked(history, ended, now, edits)
	c.lapsed = ended

	j.backlog.add(edits)
	_ = j.writeBacklog() // retried every sweep, and reported by Trouble
	return nil
}

// replayLocked reads the stored counters. It creates marks for those whose window is open at now,
// and returns the others.
func (c *Counters) replayLocked(now int64) (ended map[limiter.CounterID]counter, err error) {
	ended = make(map[limiter.CounterID]counter)
	unknown := 0
	visit := func(key, value []byte) {
		r, ok := decodeCounter(key, value)
		if ledger.IsPrivate(r.id) {
			// A node's ledger has used this directory. The entry is its bookkeeping, not a counter.
			c.noteVersionLocked(r.id)
			return
		}

		// The record replaces any earlier one of its counter, whether that was open or had ended.
		delete(ended, r.id)
		if ok && r.end > now {
			c.inheritLocked(r)
			return
		}
		if c.marks.get(r.id) != nil {
			c.marks.drop(r.id)
		}

		switch {
		case ok:
			ended[r.id] = r
		case value == nil:
			// The counter was deleted.
		case len(key) != counterKeyBytes || !isCounterValue(value):
			unknown++
		}
	}

	if err := c.records.journal.log.Replay(string(counterBucket), visit); err != nil {
		return nil, err
	}
	logUnknown(c.log, unknown)
	return ended, nil
}

func isCounterValue(value []byte) bool {
	_, ok := decodeValue(value)
	return ok
}

// inheritLocked sets a counter's state in memory from r, a record that was read from the disk.
func (c *Counters) inheritLocked(r counter) {
	m := c.marks.get(r.id)
	if m == nil {
		m = c.marks.add(r.id, mark{})
	}
	*m = mark{end: r.end, counted: r.mark, durable: r.mark, inherited: true}
}

// Each calls f with every counter and its stored mark. It stops at the first error and returns
// it. It blocks Keep meanwhile, so it is meant for a node's startup.
func (c *Counters) Each(f func(limiter.CounterID, limiter.Window) error) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	for id, m := range c.marks.all() {
		if err := f(id, limiter.Window{Used: m.durable, End: m.end}); err != nil {
			return err
		}
	}
	return nil
}

// Close writes the exact usage of every counter, without reserved chunks, and stops the
// background writer. Call it after the last Keep: later changes are not written.
func (c *Counters) Close() {
	close(c.closed)
	<-c.ended
}
