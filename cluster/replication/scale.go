package replication

import (
	"math/bits"
	"time"

	"github.com/murmurate/murmurate/cluster/ownership"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/ring"
)

// Scale has the sizes and times of a Driver. A simulation reduces them, so that a few counters and
// seconds reach the code for large tables and long faults.
type Scale struct {
	// Partitions is the number of partitions, which the tables and the ledger must have too. It is at most ring.Partitions.
	Partitions int
	// BatchCounters is about how many counters are moved without releasing the lock.
	BatchCounters int
	// BatchMessages is how many messages a batch of a handoff has. A long round trip adds more.
	BatchMessages int
	// DiskRound is how often the disk's recent writes are checked for failures. It is longer than a tick.
	DiskRound time.Duration
	// NewTiming returns the machine's timeouts, as [ownership.NewTiming] does.
	NewTiming func(deadline, evictAfter time.Duration) ownership.Timing
	// BuildRing is [ring.Build], which a simulation caches.
	BuildRing func(names []string) (*ring.Ring, error)
}

// fullScale is that of a real node.
var fullScale = Scale{
	Partitions:    ring.Partitions,
	BatchCounters: 2048,
	BatchMessages: 48,
	DiskRound:     500 * time.Millisecond,
	NewTiming:     ownership.NewTiming,
	BuildRing:     ring.Build,
}

// partitionOf is [ring.Partition] for this number of partitions. Code that a simulation runs must use it.
func (s *Scale) partitionOf(subject limiter.Subject) int {
	p, _ := bits.Mul64(subject.Point(), uint64(s.Partitions))
	return int(p)
}
