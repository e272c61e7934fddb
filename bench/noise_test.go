package main

import (
	"math"
	"testing"
)

func TestNoiseIsRefused(t *testing.T) {
	for _, c := range []struct {
		name    string
		values  series
		refused bool
	}{
		{"a / b", series{1.4, 1.5, 1.6}, false},
		{"a / b", series{-41, -12, 6}, true},
		{"a / b", series{-9, -8, -7}, true},
		{"a / b", series{3, 40, 900}, true},
		{"a / b", series{math.Inf(1), math.Inf(1)}, true},
		{"a / b", series{1, math.NaN()}, true},
		{"a" + addedCPU, series{-0.9, 0.3, 2.5}, true},
		{"a" + p99, series{0.4, 3, 90}, false},
		{"a" + refusals, series{0}, false},
	} {
		if err := c.values.checkNoise(c.name); (err != nil) != c.refused {
			t.Errorf("%s of %v: %v", c.name, []float64(c.values), err)
		}
	}
}
