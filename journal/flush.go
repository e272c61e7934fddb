package journal

import (
	"runtime"
	"time"
)

const (
	// sweepEvery is how often some counters are looked at, to drop those whose
	// window has ended, and those of which something was given back.
	sweepEvery = time.Second
	// sweepCounters is how many they are. A range over a map begins anywhere,
	// so after a while all have been looked at.
	sweepCounters = 4096
	// sweepRounds is how often that is repeated while many of them have ended.
	sweepRounds = 8
)

// flush writes batches, one at a time: what is asked for while one is written
// goes into the next. So the number of waits for the disk does not grow with
// the number of calls.
func (c *Counters) flush() {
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
			c.watch()
			c.lowerRefunds()
			c.retry()
			c.sweep(c.now())
		case <-hours.C:
			c.ageHistory(c.now())
		case <-c.closed:
			c.lowerRefunds()
			c.returnChunks()
			c.writeNext()
			return
		}
	}
}

// returnChunks has the next batch write what was counted and nothing ahead: a
// reserve is lost by a crash, and not by every restart. It goes by what was said,
// and not by the table, from which counters are gone that another node has by now
// and that are still on this disk.
func (c *Counters) returnChunks() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for id, m := range c.marks.all() {
		will := m.durable
		if m.pending != noTarget {
			will = m.pending.count()
		}
		if will != m.counted || m.stale {
			c.lower(id, m, m.counted)
		}
	}
}

// writeNext writes what is gathered, if there is something.
func (c *Counters) writeNext() {
	b, records := c.take()
	if len(records) == 0 {
		return
	}
	b.err = c.records.journal.commit(counterRecords(records))
	c.settle(b, len(records))
	close(b.done)
	if b.err != nil {
		c.watch()
	}
}

// take begins to write what is gathered.
func (c *Counters) take() (*batch, []counter) {
	c.mu.Lock()
	defer c.mu.Unlock()
	b := c.next
	c.writing, c.next = b, newBatch(b.journal)
	records := make([]counter, 0, len(b.counters))
	for _, id := range b.counters {
		if m := c.marks.of(id); m != nil && m.pending != noTarget { // otherwise a new window has begun
			m.writing, m.pending = m.pending, noTarget
			records = append(records, counter{id, m.end, m.writing.count()})
		}
	}
	return b, records
}

// settle takes in that b is on disk, or has failed.
func (c *Counters) settle(b *batch, records int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.stats.Syncs++
	c.stats.Records += int64(records)
	if b.err != nil {
		c.stats.Failures++
	}
	for _, id := range b.counters {
		m := c.marks.of(id)
		if m == nil || m.writing == noTarget {
			continue // it was reset meanwhile, or a new window has begun
		}
		if b.err == nil {
			m.durable, m.stale = m.writing.count(), false
		}
		m.writing = noTarget
		if m.stale {
			c.retries[id] = struct{}{}
		} else if m.durable == 0 && m.pending == noTarget {
			c.marks.drop(id)
		}
	}
}

// retry writes the stale marks again whose last write failed. Otherwise a
// restart would bring back a charge that was refused, refunded or reset.
func (c *Counters) retry() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for id := range c.retries {
		if m := c.marks.of(id); m != nil && m.stale && m.pending == noTarget {
			c.lower(id, m, m.counted)
		}
	}
	clear(c.retries)
}

// sweep drops some of the counters whose window has ended at now, and writes the
// journal's backlog.
func (c *Counters) sweep(now int64) {
	for range sweepRounds {
		many := c.forget(now)
		if c.records.journal.commit(nil) != nil || !many { // the next sweep tries again, and watch logs it
			return
		}
		c.writeNext()
	}
}

// forget drops some of the marks whose window has ended, and queues the deletion
// of their records. many says that it was a quarter of those that it has looked at.
func (c *Counters) forget(now int64) (many bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	edits, looked := make(changes), 0
	for id, m := range c.marks.all() {
		if looked++; looked > sweepCounters {
			break
		}
		if m.end <= now && m.writing == noTarget && m.pending == noTarget {
			c.retireEnded(edits, id, m)
			c.marks.drop(id)
			edits.add(changes{counterBucket: {counterKey(id): nil}})
		}
	}
	c.records.journal.backlog.add(edits)
	return len(edits[counterBucket]) >= sweepCounters/4
}
