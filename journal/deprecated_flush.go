package journal

import (
	"iter"
	"runtime"
	"time"

	"github.com/murmurate/murmurate/journal/internal/wal"
)

const (
	// sweepEvery is the interval at which ended counters are dropped and refunds are written.
	sweepEvery = time.Second
	// sweepCounters is the number of counters that one round of a sweep examines. Map iteration
	// starts at a random place, so all are examined eventually.
	sweepCounters = 4096
	// sweepRounds bounds the rounds of a sweep, which continues while many counters have ended.
	sweepRounds = 8
)

// runFlusher writes batches and does periodic maintenance until Close. Changes that arrive
// during a write go into the next batch, so the number of syncs does not grow with the number of
// calls.
func (c *Counters) runFlusher() {
	defer close(c.ended)
	sweep := time.NewTicker(sweepEvery)
	defer sweep.Stop()
	hours := time.NewTicker(time.Hour)
	defer hours.Stop()
	for {
		select {
		case <-c.wake:
			runtime.Gosched() // so that the calls that are ready to run share this write
			c.writeNext()
		case <-sweep.C:
			c.records.journal.checkDisk(c.log)
			c.lowerRefunds()
			c.retryStale()
			c.running.maintain()
			c.sweep(c.now())
		case <-hours.C:
			c.forgetLapsed()
		case <-c.closed:
			c.lowerRefunds()
			c.releaseChunks()
			c.writeNext()
			c.running.stop()
			return
		}
	}
}

// releaseChunks schedules a write of each counter's exact usage, so that only a crash loses the
// reserved chunk, and a clean restart does not. It uses the journal's own counts, because the
// table no longer has the counters that moved to another node but are still on this disk.
func (c *Counters) releaseChunks() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for id, m := range c.marks.all() {
		finalMark := m.durable // what the disk would hold without this call
		if m.pending != noTarget {
			finalMark = m.pending.count()
		}
		if finalMark != m.counted || m.stale {
			c.lowerLocked(id, m, m.counted)
		}
	}
}

// writeNext commits the next batch, unless it is empty.
func (c *Counters) writeNext() {
	b, records := c.startBatch()
	if len(records) == 0 {
		return
	}

	b.err = c.records.journal.commit(counterRecords(records))
	c.finishBatch(b, len(records))
	close(b.done)
	if b.err != nil {
		c.records.journal.checkDisk(c.log)
	}
}

// startBatch marks the next batch as being written, and returns it with its records.
func (c *Counters) startBatch() (*batch, []counter) {
	c.groups.Lock()
	defer c.groups.Unlock()
	c.mu.Lock()
	defer c.mu.Unlock()

	b := c.next
	if len(b.counters) > 0 {
		// A failed commit may have been meant to delete the record of a call. If b lowers that
		// call's count, the deletion must not reach the disk later than b does.
		c.scheduleRetriesLocked()
	}
	c.writing = b
	c.next = newBatch(b.journal)

	records := make([]counter, 0, len(b.counters))
	for _, id := range b.counters {
		m := c.marks.get(id)
		if m == nil || m.pending == noTarget {
			continue // a new window has begun, or the ID is a duplicate
		}
		m.writing = m.pending
		m.pending = noTarget
		records = append(records, counter{id: id, end: m.end, mark: m.writing.count()})
	}
	return b, records
}

// finishBatch updates the marks and statistics after the commit of b has succeeded or failed.
func (c *Counters) finishBatch(b *batch, records int) {
	c.mu.Lock()
	defer c.mu.Unlock()

	c.stats.Syncs++
	c.stats.Records += int64(records)
	if b.err != nil {
		c.stats.Failures++
	}

	for _, id := range b.counters {
		m := c.marks.get(id)
		if m == nil || m.writing == noTarget {
			continue // it was reset meanwhile, or a new window has begun
		}

		if b.err == nil {
			m.durable = m.writing.count()
			m.stale = false
		}
		m.writing = noTarget

		if m.stale {
			c.retries[id] = struct{}{}
		} else if m.durable == 0 && m.pending == noTarget {
			c.marks.drop(id) // the counter has no record on disk
		}
	}
}

// retryStale schedules another write of the stale marks whose last write failed. Otherwise a
// restart would bring back a charge that was refused, refunded or reset.
func (c *Counters) retryStale() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.scheduleRetriesLocked()
}

// scheduleRetriesLocked is retryStale for a caller that holds mu.
func (c *Counters) scheduleRetriesLocked() {
	for id := range c.retries {
		if m := c.marks.get(id); m != nil && m.stale && m.pending == noTarget {
			c.lowerLocked(id, m, m.counted)
		}
	}
	clear(c.retries)
}

// sweep drops some of the counters whose window has ended at now, and writes the
// journal's backlog.
func (c *Counters) sweep(now int64) {
	for range sweepRounds {
		many := c.dropEnded(now)
		if err := c.records.journal.writeBacklog(); err != nil {
			return // the next sweep tries again, and checkDisk logs the error
		}
		if !many {
			return
		}
		c.writeNext() // so that callers do not wait for the whole sweep
	}
}

// dropEnded drops the ended marks among a sample of sweepCounters, and queues the deletion of
// their records. many is set if it dropped at least a quarter of that number.
func (c *Counters) dropEnded(now int64) (many bool) {
	c.mu.Lock()
	defer c.mu.Unlock()

	edits := make(changes)
	looked := 0
	for id, m := range c.marks.all() {
		looked++
		if looked > sweepCounters {
			break
		}
		idle := m.writing == noTarget && m.pending == noTarget
		if idle && m.end <= now {
			c.retireEndedLocked(edits, id, m)
			c.marks.drop(id)
			edits.add(changes{counterBucket: {counterKey(id): nil}})
		}
	}

	c.records.journal.backlog.add(edits)
	return len(edits[counterBucket]) >= sweepCounters/4
}

// counterRecords yields the records of counters. Each is valid until the next.
func counterRecords(counters []counter) iter.Seq[wal.Record] {
	return func(yield func(wal.Record) bool) {
		bucket := []byte(counterBucket)
		key := make([]byte, 0, counterKeyBytes)
		value := make([]byte, counterValueBytes)
		for i := range counters {
			r := &counters[i]
			record := wal.Record{Bucket: bucket, Key: appendCounterKey(key, r.id), Value: r.valueIn(value)}
			if !yield(record) {
				return
			}
		}
	}
}
