package main

import (
	"testing"
	"time"
)

func TestBunchingIsTheLargestLeadOverTheRate(t *testing.T) {
	const turn = 10
	for name, c := range map[string]struct {
		times []time.Duration
		want  time.Duration
	}{
		"even":               {[]time.Duration{0, 10, 20}, 0},
		"slower":             {[]time.Duration{0, 15, 40}, 0},
		"one call is late":   {[]time.Duration{0, 14, 20, 30}, 4},
		"three after a rest": {[]time.Duration{0, 100, 100, 100}, 20},
	} {
		if got := bunchingOf(c.times, turn); got != c.want {
			t.Errorf("%s: got %d, want %d", name, got, c.want)
		}
	}
}
