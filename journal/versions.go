package journal

import (
	"slices"

	"github.com/murmurate/murmurate/internal/cluster/ledger"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/ring"
)

// noteVersion remembers a stored entry if it is part of the version of a node's book.
func (c *Counters) noteVersion(key limiter.CounterID) {
	p := ring.Partition(key.Subject.Point())
	if ledger.IsVersion(key) && !slices.Contains(c.versions[p], key) {
		c.versions[p] = append(c.versions[p], key)
	}
}

// dropVersion precedes the change of a counter. Its book then no longer has the content that its
// version stands for. Without a version, a node merges the book with others by the higher count.
func (c *Counters) dropVersion(id limiter.CounterID) {
	p := ring.Partition(id.Subject.Point())
	for _, key := range c.versions[p] {
		c.records.PutSoon(map[string][]byte{counterKey(key): nil})
	}
	delete(c.versions, p)
}
