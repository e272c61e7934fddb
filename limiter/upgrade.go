package limiter

import "github.com/murmurate/murmurate/limiter/keyspace"

// HadEarlierCounters reports whether the table has received a plain counter that release 0.2 encoded.
func (t *Table) HadEarlierCounters() bool { return t.earlierCounters.Load() }

// LastCounterEnd returns when the last plain counter of an origin ends, in Unix ms, or 0 if it
// has none. It reads the whole table, and locks one shard at a time.
func (t *Table) LastCounterEnd(o Origin) (end int64) {
	for i := range t.shards {
		end = max(end, t.shards[i].lastCounterEnd(o))
	}
	return end
}

// lastCounterEnd implements [Table.LastCounterEnd] for one shard. It acquires s.mu.
func (s *shard) lastCounterEnd(o Origin) (end int64) {
	s.mu.Lock()
	defer s.mu.Unlock()

	for i := range s.cells.len() {
		e := s.cells.at(i)
		if !s.cells.full(i) || e.origin() != o {
			continue
		}
		if e.algorithm() != counterAlgorithm || !isCounter(&e.state) {
			continue
		}

		c := unpackCounter(e.state)
		if lastUse, kept := c.LastUse(s.clock.Wall); kept {
			// The counter has no expiry. Give it one here, or an upgrade from 0.2 would wait for it forever.
			c.End = lastUse + keyspace.DefaultMaxLife
		}
		end = max(end, c.End)
	}
	return end
}
