package driver

import (
	"slices"
	"testing"
	"time"
)

func TestAgree(t *testing.T) {
	t.Parallel()
	starting := func(system time.Duration) reading { return reading{window: system, system: system} }
	member := func(window, system time.Duration) reading {
		return reading{window: window, system: system, established: 1}
	}
	const founded = -100
	for name, c := range map[string]struct {
		readings       []reading
		window, system time.Duration
	}{
		"newcomer ahead":           {[]reading{member(0, 0), starting(60)}, 0, 0},
		"newcomer behind":          {[]reading{member(0, 0), starting(-60)}, 0, 0},
		"newcomers outnumber":      {[]reading{member(60, 60), starting(0), starting(0)}, 60, 0},
		"one of two is behind":     {[]reading{member(0, 0), member(0, -60)}, 0, 0},
		"most wall clocks step":    {[]reading{member(0, 0), member(0, 60), member(0, 60)}, 0, 60},
		"one of two was asleep":    {[]reading{member(0, 0), member(-60, 0)}, 0, 0},
		"three start":              {[]reading{starting(0), starting(0), starting(-60)}, 0, 0},
		"two start":                {[]reading{starting(0), starting(60)}, 0, 0},
		"two start, one too early": {[]reading{starting(0), starting(-200)}, 0, 0},
	} {
		for range 2 {
			window, system := agree(slices.Clone(c.readings), founded)
			if window.window != c.window || system.system != c.system {
				t.Errorf("%s: step to %d and slew to %d, want %d and %d", name, window.window, system.system, c.window, c.system)
			}
			slices.Reverse(c.readings)
		}
	}
}
