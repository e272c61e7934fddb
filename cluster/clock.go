package cluster

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/murmurate/murmurate/internal/base/uptime"
	"github.com/murmurate/murmurate/limiter"
)

const (
	// slewRate bounds how much faster or slower than real time the window clock runs: by
	// 1/slewRate.
	slewRate = 1000
	// slewEvery is how often the wall clock is read.
	slewEvery = int64(time.Second)
	// minSleep exceeds the error in measuring how long the machine has slept.
	minSleep = int64(10 * time.Millisecond)
)

// Clock is the time by which a node decides calls. One monotonic reading gives both halves of an
// Instant. Mono never steps. Wall follows the wall clock by running at most 1/1000 fast or slow,
// so that a step of the wall clock neither closes nor reopens a window. Wall jumps only at
// [Clock.Step], and within a second after the machine has woken from a sleep.
type Clock struct {
	start time.Time
	wall  func() int64         // Unix ns, may step
	slept func() time.Duration // see uptime.Suspended
	slew  atomic.Pointer[slew]
	// reference is the offset from Mono towards which Wall slews, less slew.slept. If nil, Wall
	// slews towards wall.
	reference atomic.Pointer[int64]

	mu     sync.Mutex
	tables []*limiter.Table // see Attach
}

// slew is a gradual correction of Wall's offset from Mono. The offset is from at Mono time at,
// and then moves towards target. slept is how much of the machine's sleep is accounted for.
type slew struct{ at, from, target, slept int64 }

// NewClock returns a Clock that follows the system's wall clock.
func NewClock() *Clock { return NewClockBy(time.Now) }

// NewClockBy returns a Clock that starts at the system's time and slews towards wall.
func NewClockBy(wall func() time.Time) *Clock {
	return newClock(func() int64 { return wall().UnixNano() }, uptime.Suspended)
}

// NewClockFrom returns a Clock that starts at wall's time and follows it.
func NewClockFrom(wall func() time.Time) *Clock {
	c := NewClockBy(wall)
	mono := c.mono()
	ahead := c.wall() - mono
	c.slew.Store(&slew{at: mono, from: ahead, target: ahead, slept: c.slew.Load().slept})
	return c
}

func newClock(wall func() int64, slept func() time.Duration) *Clock {
	c := &Clock{start: time.Now(), wall: wall, slept: slept}
	// One reading can be too low, and the next would then look like a sleep.
	before := max(slept(), slept())
	c.slew.Store(&slew{at: c.start.UnixNano(), slept: int64(before)})
	return c
}

// Now reads the clock.
func (c *Clock) Now() limiter.Instant {
	mono := c.start.UnixNano() + int64(time.Since(c.start)) // c.mono, which is not inlined
	s := c.slew.Load()
	ahead := s.ahead(mono)
	if mono-s.at >= slewEvery {
		ahead = c.renew(s, mono)
	}
	return limiter.Instant{Mono: mono, Wall: mono + ahead}
}

// Refresh is like Now, but never misses a sleep that has just ended. It makes system calls.
func (c *Clock) Refresh() limiter.Instant {
	if s := c.slew.Load(); c.sleptSince(s) > 0 {
		c.renew(s, c.mono())
	}
	return c.Now()
}

// Offset returns how far Wall is ahead of the node's own wall clock.
func (c *Clock) Offset() time.Duration {
	// If the goroutine is delayed between two readings, only the smaller difference is real.
	before := c.Refresh().Wall
	wall := c.wall()
	after := c.Now().Wall
	return time.Duration(min(max(wall, before), after) - wall)
}

// renew replaces s by a slew that begins at mono, and returns the offset there.
func (c *Clock) renew(s *slew, mono int64) int64 {
	sleep := c.sleptSince(s)
	next := &slew{at: mono, from: s.ahead(mono) + sleep, slept: s.slept + sleep}
	if reference := c.reference.Load(); reference != nil {
		next.target = *reference + next.slept
	} else {
		next.target = c.wall() - mono
	}

	// The loser of this race uses its own result once, which is equally valid.
	c.slew.CompareAndSwap(s, next)
	return next.from
}

// sleptSince returns for how long the machine has slept that s does not account for.
func (c *Clock) sleptSince(s *slew) int64 {
	if sleep := int64(c.slept()) - s.slept; sleep >= minSleep {
		return sleep
	}
	return 0
}

func (c *Clock) mono() int64 { return c.start.UnixNano() + int64(time.Since(c.start)) }

// System reads the node's own wall clock, in Unix ns.
func (c *Clock) System() int64 { return c.wall() }

// Follow makes Wall slew towards Mono plus ahead, and ignore the wall clock.
func (c *Clock) Follow(ahead int64) { c.reference.Store(new(ahead - c.slew.Load().slept)) }

// FollowSystem makes Wall slew towards the wall clock again.
func (c *Clock) FollowSystem() { c.reference.Store(nil) }

// Step sets Wall to Mono plus ahead, and follows that time. It sets the attached tables
// back if necessary, and returns the new time for the caller's other tables. A caller that has ahead
// from another machine calls Refresh first, or a recent sleep would count twice.
func (c *Clock) Step(ahead int64) limiter.Instant {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.Follow(ahead)
	c.slew.Store(&slew{at: c.mono(), from: ahead, target: ahead, slept: c.slew.Load().slept})
	now := c.Now() // not before any reading of the old time
	for _, t := range c.tables {
		t.SetBack(now)
	}
	return now
}

// Attach registers a table that uses this clock, so that Step corrects its time.
func (c *Clock) Attach(t *limiter.Table) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.tables = append(c.tables, t)
}

// TimeAt returns the time at which Instant.Mono is mono.
func (c *Clock) TimeAt(mono int64) time.Time {
	return c.start.Add(time.Duration(mono - c.start.UnixNano()))
}

// ahead returns how far Wall is ahead of Mono at Mono time mono. It changes by at
// most 1/slewRate of the time that passes, so Wall never runs back.
func (s *slew) ahead(mono int64) int64 {
	most := max(mono-s.at, 0) / slewRate
	return s.from + min(max(s.target-s.from, -most), most)
}
