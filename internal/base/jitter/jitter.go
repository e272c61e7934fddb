package jitter

import "math/rand/v2"

// Seed determines a node's choices. With the zero Seed they are unpredictable.
type Seed uint64

// Uint64 returns the random number for an occasion, such as a time or the number of a request.
// It does not depend on earlier calls, so the order of goroutines does not affect it.
func (s Seed) Uint64(occasion int64) uint64 {
	if s == 0 {
		return rand.Uint64() //nolint:gosec // jitter is no secret
	}
	return rand.NewPCG(uint64(s), uint64(occasion)).Uint64()
}

// Rand returns a new generator for an occasion.
func (s Seed) Rand(occasion int64) *rand.Rand {
	return rand.New(rand.NewPCG(s.Uint64(occasion), 0)) //nolint:gosec // jitter is no secret
}
