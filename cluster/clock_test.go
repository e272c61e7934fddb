package cluster

import (
	"testing"
	"testing/synctest"
	"time"
)

// stepped is a wall clock that can be stepped.
type stepped struct{ by time.Duration }

func (s *stepped) now() int64 { return time.Now().Add(s.by).UnixNano() }

func TestWallFollowsWithoutStepping(t *testing.T) {
	t.Parallel()
	for name, step := range map[string]time.Duration{
		"an hour ahead": time.Hour, "an hour back": -time.Hour,
		"a little ahead": 5 * time.Millisecond, "a little back": -5 * time.Millisecond,
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				wall := &stepped{}
				c := newClock(wall.now, func() time.Duration { return 0 })
				first := c.Now()
				wall.by = step
				last := first
				for range 100_000 {
					time.Sleep(300 * time.Millisecond)
					now := c.Now()
					passed := now.Mono - last.Mono
					walled := now.Wall - last.Wall
					if passed != int64(300*time.Millisecond) {
						t.Fatalf("Mono advanced by %v in 300ms", time.Duration(passed))
					}
					if drift := walled - passed; drift > passed/slewRate || drift < -passed/slewRate {
						t.Fatalf("Wall drifted by %v in %v", time.Duration(drift), time.Duration(passed))
					}
					last = now
				}
				// 100,000 x 300ms can make up for 30 s.
				moved := time.Duration((last.Wall - last.Mono) - (first.Wall - first.Mono))
				want := max(min(step, 30*time.Second), -30*time.Second)
				if off := moved - want; off > time.Second || off < -time.Second {
					t.Errorf("Wall moved by %v, want %v", moved, want)
				}
			})
		})
	}
}

func TestClockStartsAtTheWallClock(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		now := NewClock().Now()
		if want := time.Now().UnixNano(); now.Wall != want || now.Mono != want {
			t.Errorf("got %+v, want %d", now, want)
		}
	})
}

func TestWallFollowsAReportedSleep(t *testing.T) {
	t.Parallel()
	const night = 8 * time.Hour
	for name, prepare := range map[string]func(*Clock){
		"while it follows the wall clock": func(*Clock) {},
		"while it follows a cluster":      func(c *Clock) { c.Follow(0) },
		"after a step":                    func(c *Clock) { c.Step(0) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				wall := &stepped{}
				slept := time.Hour // before the start
				c := newClock(wall.now, func() time.Duration { return slept })
				prepare(c)
				slept += night
				wall.by += night
				for range 100 {
					time.Sleep(time.Second)
					if now := c.Now(); now.Wall != wall.now() || now.Mono != time.Now().UnixNano() {
						t.Fatalf("Wall is %v ahead of Mono, want %v", time.Duration(now.Wall-now.Mono), night)
					}
				}
			})
		})
	}
}

// A peer on a machine that has woken first already has the sleep in its time.
func TestSleepCountsOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		wall := &stepped{}
		c := newClock(wall.now, func() time.Duration { return wall.by })
		wall.by = time.Hour
		if offset := c.Offset(); offset != 0 {
			t.Errorf("just after the sleep, Wall is off by %v", offset)
		}
		c.Step(int64(time.Hour))
		time.Sleep(time.Minute)
		if offset := c.Offset(); offset != 0 {
			t.Errorf("after a step to the right time, Wall is off by %v", offset)
		}
	})
}
