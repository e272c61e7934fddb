package journal

import (
	"encoding/binary"
	"errors"
	"log/slog"
	"sync"
	"time"

	"github.com/murmurate/murmurate/limiter"
)

// counterBucket holds the durable counters.
const counterBucket Bucket = "counters"

// Counters keeps what durable counters have counted, each as a mark: what is
// on disk is at least what was answered, and at most a chunk more, and after
// [Counters.Close] no more. It is safe for concurrent use.
type Counters struct {
	records *Records
	log     *slog.Logger
	now     func() int64 // Unix ns; see Reopen for steps
	// wentBack is set at the start if the history shows that the clock was once ahead.
	wentBack bool
	// complained is when the log was last told of the file. Only the flusher uses
	// it.
	complained time.Time

	mu      sync.Mutex
	marks   marks
	refunds map[limiter.CounterID]refund // that the disk is not told of yet
	next    *batch                       // gathers what is to be written next
	writing *batch                       // the latest that was begun
	stats   Stats
	retries map[limiter.CounterID]struct{}  // stale marks whose write failed
	future  map[limiter.CounterID][]counter // see historyFields.Future
	uptime  uint64                          // see uptimeKey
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

// Stats are what a [Counters] has done since it was opened.
type Stats struct {
	// Syncs are the commits, each of which waits for the disk once.
	Syncs int64
	// Records are the counters written in them.
	Records int64
	// Failures are the commits that failed.
	Failures int64
}

// batch is what one commit writes.
type batch struct {
	counters []limiter.CounterID // which may list one twice
	done     chan struct{}       // closed when it is on disk, or has failed
	err      error               // why it has, once done
	journal  *Journal
	// kept is the method wait, allocated once for all callers.
	kept func(within time.Duration) error
}

func newBatch(j *Journal) *batch {
	b := &batch{journal: j, done: make(chan struct{})}
	b.kept = b.wait
	return b
}

// chunkOf is how much of a limit is reserved ahead: 0.1 %, at least 1.
func chunkOf(count int64) int64 { return max(count/1000, 1) }

// Keep sees to it that at least w.Used of a counter is on disk for w's window.
// Nil: it is already. Otherwise kept waits until it is, at most that long; its
// error is why it is not. count is that of the limit.
//
// A chunk is reserved ahead, 0.1 % of count or 1, and asked for again when
// half of it is used, so few calls wait.
func (c *Counters) Keep(id limiter.CounterID, w limiter.Window, count int64) (kept func(within time.Duration) error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	m := c.markOf(id, w)
	c.count(id, m, w.Used, count)
	switch {
	case w.Used <= m.durable:
		return nil
	case w.Used <= m.writing.count():
		return c.writing.kept
	case w.Used > m.pending.count():
		c.aim(id, m, markOver(w.Used, count))
	}
	return c.next.kept
}

// count notes a counter's usage, and asks for the next chunk if the disk covers
// the usage with less than half a chunk to spare.
func (c *Counters) count(id limiter.CounterID, m *mark, used, limit int64) {
	m.counted = max(m.counted, used)
	ahead := markOver(used, limit)
	if used <= m.durable && used > m.durable-chunkOf(limit)/2 && m.writing.count() < ahead && m.pending.count() < ahead {
		c.aim(id, m, ahead)
	}
}

// Lower makes a counter what read returns, after a reset or when less was
// charged than Keep was told. No Keep of it comes in between.
func (c *Counters) Lower(id limiter.CounterID, read func() limiter.Window, count int64) (kept func(within time.Duration) error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	w := read()
	m := c.marks.of(id)
	if m == nil {
		return nil // it is not on disk
	}
	m = c.markOf(id, w)
	m.counted = w.Used
	to := markOver(w.Used, count)
	if !m.stale && w.Used <= m.durable && m.highest() <= to {
		return nil
	}
	c.lower(id, m, to)
	return c.next.kept
}

// lower has the next batch write to, which is less.
func (c *Counters) lower(id limiter.CounterID, m *mark, to int64) {
	m.durable = min(m.durable, to) // what needs more must not rely on what is on disk until this is written
	m.writing, m.stale = noTarget, true
	c.aim(id, m, to)
}

// markOver is the mark of a counter that has counted used, with a chunk ahead.
func markOver(used, count int64) int64 {
	if used == 0 {
		return 0
	}
	return used + chunkOf(count) - 1
}

// markOf is the mark of a counter in w's window. An unused counter has no
// window: it stays in the one that it had.
func (c *Counters) markOf(id limiter.CounterID, w limiter.Window) *mark {
	m := c.marks.of(id)
	if m == nil {
		m = c.marks.add(id, mark{end: w.End, inherited: w.End <= c.now()}) // handed over by a node with another clock
	}
	if m.end != w.End && w.Used > 0 {
		if m.inherited && m.end <= c.now() {
			edits := make(changes)
			c.retireEnded(edits, id, m)
			c.records.journal.backlog.add(edits)
		}
		*m = mark{end: w.End, stale: true}
	}
	return m
}

// aim has the next batch write to.
func (c *Counters) aim(id limiter.CounterID, m *mark, to int64) {
	if m.pending == noTarget {
		c.next.counters = append(c.next.counters, id)
	}
	m.pending = targetOf(to)
	select {
	case c.wake <- struct{}{}:
	default:
	}
}

// errSlow is the error of a wait that has taken too long.
var errSlow = errors.New("the disk did not finish writing within the deadline: use a faster disk, or remove cluster.deadline if it is set")

// wait waits until b is on disk.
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
		if within > 0 { // a caller that brings no time says nothing about the disk
			b.journal.timedOut()
		}
		return errSlow
	}
}

// Stats returns what was done so far.
func (c *Counters) Stats() Stats {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.stats
}

// Len is the number of counters that are kept.
func (c *Counters) Len() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.marks.count
}

// Counters is [Journal.CountersBy] with a clock that starts at now, in Unix ns,
// and ignores steps of the wall clock.
func (j *Journal) Counters(log *slog.Logger, now int64, partition func(limiter.Subject) int) (*Counters, error) {
	start := time.Now()
	return j.CountersBy(log, func() int64 { return now + int64(time.Since(start)) }, partition)
}

// CountersBy returns the durable counters whose window is open. now is the clock
// that ends windows, in Unix ns; if it steps back, call [Counters.Reopen]. partition
// says which counters change owner together. Call it once, and call [Counters.Close]
// before closing the journal.
func (j *Journal) CountersBy(log *slog.Logger, now func() int64, partition func(limiter.Subject) int) (*Counters, error) {
	c := &Counters{
		records: j.Bucket(counterBucket), log: log, now: now,
		marks:     newMarks(partition),
		refunds:   make(map[limiter.CounterID]refund),
		retries:   make(map[limiter.CounterID]struct{}),
		future:    make(map[limiter.CounterID][]counter),
		handedOff: make(map[limiter.CounterID]limiter.Window),
		next:      newBatch(j),
		wake:      make(chan struct{}, 1),
		closed:    make(chan struct{}),
		ended:     make(chan struct{}),
	}
	if err := c.load(now()); err != nil {
		return nil, err
	}
	go c.flush()
	return c, nil
}

// load reads the counters. It succeeds on a disk that cannot be written.
func (c *Counters) load(now int64) error {
	j := c.records.journal
	history, err := j.Bucket(historyBucket).All()
	if err != nil {
		return err
	}
	if hours := history[uptimeKey]; len(hours) == 8 {
		c.uptime = binary.BigEndian.Uint64(hours)
	}
	edits, ended, unknown := make(changes), make(map[limiter.CounterID]counter), 0
	if err := j.log.Replay(string(counterBucket), func(key, value []byte) {
		r, ok := decodeCounter(key, value)
		if delete(ended, r.id); ok && r.end > now {
			c.inherit(r)
			return
		}
		if c.marks.of(r.id) != nil {
			c.marks.drop(r.id)
		}
		if ok {
			ended[r.id] = r
		} else if value != nil {
			unknown++
		}
	}); err != nil {
		return err
	}
	if unknown > 0 {
		c.log.Error("ignoring durable counters in an unknown format; run the version that wrote them to use them", "counters", unknown)
	}
	c.loadHistory(history, ended, now, edits)
	c.lapsed = ended
	j.backlog.add(edits)
	_ = j.commit(nil) // retried every sweep, and reported by Trouble
	return nil
}

// inherit sets the mark of a stored counter.
func (c *Counters) inherit(r counter) {
	m := c.marks.of(r.id)
	if m == nil {
		m = c.marks.add(r.id, mark{})
	}
	*m = mark{end: r.end, counted: r.mark, durable: r.mark, inherited: true}
}

// Each calls f with every counter that is kept, as it is on disk, until f
// returns an error, which it returns. It is for a node that starts: calls of
// Keep wait meanwhile.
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

// Close makes what is on disk exactly what was counted, and ends. It is for the
// time after the last Keep: what one asks for later is not written.
func (c *Counters) Close() {
	close(c.closed)
	<-c.ended
}
