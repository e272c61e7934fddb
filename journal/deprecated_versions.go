package journal

import (
	"slices"

	"github.com/murmurate/murmurate/internal/cluster/ledger"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/ring"
)

// A node's ledger stores a book for each partition: its durable counters, and a version that says
// which of two copies is newer. Counters does not maintain versions. So when it changes a counter,
// it deletes the version of that book. A node then merges the book with other copies by keeping
// the higher counts.

// noteVersionLocked remembers the key of a stored entry if that is part of a book's version.
func (c *Counters) noteVersionLocked(key limiter.CounterID) {
	p := ring.Partition(key.Subject.Point())
	if ledger.IsVersion(key) && !slices.Contains(c.versions[p], key) {
		c.versions[p] = append(c.versions[p], key)
	}
}

// dropVersionLocked deletes the version of a counter's book. It must precede any change of the counter.
func (c *Counters) dropVersionLocked(id limiter.CounterID) {
	p := ring.Partition(id.Subject.Point())
	for _, key := range c.versions[p] {
		c.records.PutSoon(map[string][]byte{counterKey(key): nil})
	}
	delete(c.versions, p)
}
