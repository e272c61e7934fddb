package clock

import (
	"cmp"
	"slices"
	"time"

	"github.com/murmurate/murmurate/internal/timing"
)

const (
	// ReadingLife is how long a reading of a peer counts.
	ReadingLife = 10 * time.Second
	// maxDrift is the largest difference that is taken for drift. Nodes that are in contact correct
	// their drift when it exceeds timing.MaxSkew, so it does not grow to this size.
	maxDrift = 2 * timing.MaxSkew
	// confirmAfter is how long a peer must have been ahead before this node catches up with it.
	confirmAfter = 250 * time.Millisecond
)

// Clocks is a node's time at one moment. All three count from the Unix epoch.
type Clocks struct {
	Mono, Window, System time.Duration
}

// Stamp is what a node tells others about its time. It is zero while the node takes no part.
type Stamp struct {
	Window, System time.Duration
	// Established is Chain.Founded of the node's chain once it has held an ownership lease in that, or else 0.
	Established int64
	// Timeline is the window time at which the node's timeline began. It is 0 if the node has none.
	Timeline int64
	// Stopped is set if the system clock has stopped with the node, and is still behind.
	Stopped bool
}

// reading is an estimate of one node's clocks.
type reading struct {
	name string
	// window and system are how far its window time and its system clock are ahead of this node's
	// monotonic clock, give or take margin.
	window, system, margin time.Duration
	established, timeline  int64
	stopped                bool
	// at is when the reading was taken. Since steadySince, all readings have had the same window.
	at, steadySince time.Duration
	// votes is set for a voter of this node's configuration, and client for a node in the client role.
	votes, client bool
}

// newReading returns the reading of a stamp that was made between sent and now.
func newReading(name string, s Stamp, sent, now time.Duration) reading {
	margin := (now - sent) / 2
	madeAt := sent + margin
	return reading{
		name:        name,
		window:      s.Window - madeAt,
		system:      s.System - madeAt,
		margin:      margin,
		established: s.Established,
		timeline:    s.Timeline,
		stopped:     s.Stopped,
		at:          now,
		steadySince: now,
	}
}

func (r reading) expired(now time.Duration) bool { return now-r.at > ReadingLife }

func (r reading) steadyFor() time.Duration { return r.at - r.steadySince }

// differs reports whether an offset of r is certainly more than timing.MaxSkew from another.
func (r reading) differs(offset, other time.Duration) bool {
	return (offset - other).Abs() > timing.MaxSkew+r.margin
}

// earliest is the lowest window offset that the node can have.
func (r reading) earliest() time.Duration { return r.window - r.margin }

// leads reports whether r is certainly further ahead of other than drift can explain.
func (r reading) leads(other reading) bool {
	return r.earliest()-(other.window+other.margin) > maxDrift
}

func byWindow(r reading) time.Duration { return r.window }
func bySystem(r reading) time.Duration { return r.system }

// latest returns the reading that is most certainly ahead.
func latest(readings []reading) reading {
	return slices.MaxFunc(readings, func(a, b reading) int { return cmp.Compare(a.earliest(), b.earliest()) })
}

// medians returns the lower and the upper median.
func medians(readings []reading, by func(reading) time.Duration) (lower, upper reading) {
	order := make([]int, 0, 8) // indexes are cheaper to sort than readings
	for i := range readings {
		order = append(order, i)
	}
	slices.SortStableFunc(order, func(a, b int) int { return cmp.Compare(by(readings[a]), by(readings[b])) })
	return readings[order[(len(order)-1)/2]], readings[order[len(order)/2]]
}

// medianNear returns the median. Of two, it returns the one that is closer to offset.
func medianNear(readings []reading, by func(reading) time.Duration, offset time.Duration) reading {
	lower, upper := medians(readings, by)
	if (by(upper) - offset).Abs() < (by(lower) - offset).Abs() {
		return upper
	}
	return lower
}

// only returns the readings that satisfy keep. The result may be the argument itself.
func only(readings []reading, keep func(reading) bool) []reading {
	drop := func(r reading) bool { return !keep(r) }
	if !slices.ContainsFunc(readings, drop) {
		return readings
	}
	return slices.DeleteFunc(slices.Clone(readings), drop)
}

// prefer is like only, but returns all readings if none satisfies keep.
func prefer(readings []reading, keep func(reading) bool) []reading {
	if kept := only(readings, keep); len(kept) > 0 {
		return kept
	}
	return readings
}
