package jitter_test

import (
	"testing"

	"github.com/murmurate/murmurate/internal/base/jitter"
)

func TestOnlyTheSameSeedAndOccasionRepeat(t *testing.T) {
	drawn := make(map[uint64]bool)
	for seed := range jitter.Seed(3) {
		for occasion := range int64(3) {
			first := seed.Rand(occasion).Uint64()
			if drawn[first] {
				t.Errorf("seed %d, occasion %d: %d was drawn before", seed, occasion, first)
			}
			drawn[first] = true

			repeats := seed.Rand(occasion).Uint64() == first
			if want := seed != 0; repeats != want {
				t.Errorf("seed %d, occasion %d: repeats is %t, want %t", seed, occasion, repeats, want)
			}
		}
	}
}
