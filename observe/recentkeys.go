package observe

import (
	"math"
	"math/bits"
	"sync/atomic"
	"time"
)

const (
	// keyPeriod is how long one sketch collects keys. A count covers the current sketch
	// and the one before.
	keyPeriod = 30 * time.Second
	// A sketch has 1,024 registers, for a standard error of 1.04/√1024, about 3%.
	registerBits = 10
	registers    = 1 << registerBits
)

// recentKeys estimates the number of distinct keys that were added lately, in constant
// memory and without a lock. It uses HyperLogLog (Flajolet, Fusy, Gandouet and Meunier, 2007).
type recentKeys [2]atomic.Pointer[keySketch]

// keySketch holds the keys of one period.
type keySketch struct {
	period int64
	// ranks holds, for each register, one more than the longest run of zeros in its hashes.
	ranks [registers]atomic.Uint32
}

func (r *recentKeys) add(hash uint64, now time.Duration) {
	period := int64(now / keyPeriod)
	current := &r[period&1]
	s := current.Load()
	for ; s == nil || s.period < period; s = current.Load() {
		current.CompareAndSwap(s, &keySketch{period: period})
	}
	register := &s.ranks[hash%registers]
	rank := uint32(bits.LeadingZeros64(hash|(registers-1)) + 1)
	for old := register.Load(); old < rank && !register.CompareAndSwap(old, rank); {
		old = register.Load()
	}
}

func (r *recentKeys) count(now time.Duration) float64 {
	var live []*keySketch
	for i := range r {
		if s := r[i].Load(); s != nil && s.period >= int64(now/keyPeriod)-1 {
			live = append(live, s)
		}
	}
	if live == nil {
		return 0
	}
	var sum, empty float64
	for i := range registers {
		var rank uint32
		for _, s := range live {
			rank = max(rank, s.ranks[i].Load())
		}
		sum += 1 / float64(uint64(1)<<rank)
		if rank == 0 {
			empty++
		}
	}
	const alpha = 0.7213 / (1 + 1.079/registers)
	estimate := alpha * registers * registers / sum
	if estimate <= 2.5*registers && empty > 0 { // linear counting is more accurate for few keys
		estimate = registers * math.Log(registers/empty)
	}
	return math.Round(estimate)
}
