package journal

import (
	"time"
)

const (
	// sweepEvery is how often some counters are looked at, to drop those whose
	// window has ended, and those of which something was given back.
	sweepEvery = time.Second
	// sweepCounters is how many they are. A range over a map begins anywhere,
	// so after a while all have been looked at.
	sweepCounters = 4096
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
		if m.pending.batch != nil {
			will = m.pending.mark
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
	b.err = c.records.Put(records)
	c.settle(b, len(records))
	close(b.done)
	if b.err != nil {
		c.watch()
	}
}

// take begins to write what is gathered.
func (c *Counters) take() (*batch, map[string][]byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	b := c.next
	c.next = newBatch(b.journal)
	records := make(map[string][]byte, len(b.counters))
	for id, m := range b.counters {
		if m.pending.batch != b {
			continue // a new window has begun, and asked for more in another batch
		}
		m.writing, m.pending = m.pending, target{}
		r := counter{id: id, end: m.end, mark: m.writing.mark}
		records[counterKey(id)] = r.value()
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
	for id, m := range b.counters {
		if m.writing.batch != b {
			continue // it was reset meanwhile, or a new window has begun
		}
		if b.err == nil {
			m.durable, m.stale = m.writing.mark, false
		}
		m.writing = target{}
		if m.stale {
			c.retries[id] = struct{}{}
		} else if m.durable == 0 && m.pending.batch == nil {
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
		if m := c.marks.of(id); m != nil && m.stale && m.pending.batch == nil {
			c.lower(id, m, m.counted)
		}
	}
	clear(c.retries)
}

// sweep drops some of the counters whose window has ended at now, and writes the
// journal's backlog.
func (c *Counters) sweep(now int64) {
	c.forget(now)
	_ = c.records.journal.commit(nil) // the next sweep tries again, and watch logs it
}

// forget drops some of the marks whose window has ended, and queues the deletion
// of their records.
func (c *Counters) forget(now int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	edits, looked := make(changes), 0
	for id, m := range c.marks.all() {
		if looked++; looked > sweepCounters {
			break
		}
		if m.end <= now && m.writing.batch == nil && m.pending.batch == nil {
			c.marks.drop(id)
			c.retireEnded(edits, id, m)
			edits.add(changes{counterBucket: {counterKey(id): nil}})
		}
	}
	c.records.journal.backlog.add(edits)
}
