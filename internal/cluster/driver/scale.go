package driver

import (
	"math/bits"
	"time"

	"github.com/murmurate/murmurate/internal/cluster/ownership"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/ring"
)

// Scale has the sizes and times that a simulation reduces, so that a few counters and seconds reach
// the code for large tables and long faults.
type Scale struct {
	// Partitions is that of the tables and the ledger. It is at most ring.Partitions.
	Partitions int
	// BatchCounters is about how many counters are moved without releasing the lock.
	BatchCounters int
	// BatchMessages is how many messages a batch of a handoff has, if the peer is near.
	BatchMessages int
	// DiskRound is the time between two judgments of the disk. It is longer than a tick.
	DiskRound time.Duration
	// NewTiming is like [ownership.NewTiming].
	NewTiming func(deadline, evictAfter time.Duration) ownership.Timing
	// BuildRing is like [ring.Build].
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

// partitionOf is [ring.Partition] for this number of partitions.
func (s *Scale) partitionOf(subject limiter.Subject) int {
	p, _ := bits.Mul64(subject.Point(), uint64(s.Partitions))
	return int(p)
}
