package clock

import (
	"cmp"
	"slices"
	"time"
)

const year = 8766 * time.Hour

// era ranks a date by how likely it is to be the real one. A clock that has lost its setting starts
// at a date before this code was written. Among those dates, the ones near 1970 rank lowest, because
// tests in virtual time take 2000 for the real date.
func era(date time.Duration) int {
	switch {
	case date >= (2026-1970)*year:
		return 2
	case date >= (1990-1970)*year:
		return 1
	default:
		return 0
	}
}

// WasUnset reports whether a clock that showed then had never been set, judging by the time that it shows now.
func WasUnset(then, now time.Time) bool {
	epoch := time.Unix(0, 0)
	return era(then.Sub(epoch)) < era(now.Sub(epoch))
}

// credibleClocks returns the readings whose system clocks count: those of the owners, without the
// clocks that are known to be wrong. now is the monotonic time.
func credibleClocks(readings []reading, now time.Duration) []reading {
	clocks := prefer(readings, func(r reading) bool { return !r.client })
	best := 0
	for _, r := range clocks {
		best = max(best, era(now+r.system))
	}
	clocks = only(clocks, func(r reading) bool { return era(now+r.system) == best })
	return prefer(clocks, func(r reading) bool { return !r.stopped })
}

// timeline is the nodes that have one timeline.
type timeline struct {
	began   int64
	members []reading
	// window is the latest of their times.
	window reading
	// support counts the nodes whose system clocks speak for it.
	support int
}

// timelinesOf groups readings by their timeline, the oldest first. A timeline that shows the same
// time as an older one becomes part of that.
func timelinesOf(readings []reading) (all []*timeline) {
	var beginnings []int64
	for _, r := range readings {
		if r.timeline != 0 && !slices.Contains(beginnings, r.timeline) {
			beginnings = append(beginnings, r.timeline)
		}
	}
	slices.Sort(beginnings)

	for _, began := range beginnings {
		members := only(readings, func(r reading) bool { return r.timeline == began })
		t := &timeline{began: began, members: members, window: latest(members)}
		sameTime := func(older *timeline) bool { return !older.window.leads(t.window) && !t.window.leads(older.window) }
		if i := slices.IndexFunc(all, sameTime); i >= 0 {
			all[i].members = slices.Concat(all[i].members, t.members)
		} else {
			all = append(all, t)
		}
	}
	return all
}

// chooseTimeline returns the most plausible timeline: one with a possible date, then the one that
// most system clocks are nearest to, and then the one that began first. That is not the one whose
// clock was far ahead.
//
// unheard is the number of voters without a reading, and founded identifies their chain.
func chooseTimeline(all []*timeline, clocks []reading, unheard int, founded int64, now time.Duration) *timeline {
	for _, clock := range clocks {
		distance := func(t *timeline) time.Duration { return (t.window.window - clock.system).Abs() }
		nearest := slices.MinFunc(all, func(a, b *timeline) int { return cmp.Compare(distance(a), distance(b)) })
		nearest.support++
	}

	// Without this, a few strangers would outvote a member that reaches only some of its cluster.
	inChain := func(r reading) bool { return r.established == founded }
	for _, t := range all {
		if slices.ContainsFunc(t.members, inChain) {
			t.support += unheard
		}
	}

	return slices.MaxFunc(all, func(a, b *timeline) int {
		return cmp.Or(
			cmp.Compare(era(now+a.window.window), era(now+b.window.window)),
			cmp.Compare(a.support, b.support),
			cmp.Compare(b.began, a.began),
		)
	})
}

// time returns the reading that has the timeline's time. system is the offset of the system clocks.
func (t *timeline) time(system time.Duration) reading {
	ahead := latest(t.members)
	keptRunning := only(t.members, func(r reading) bool { return !ahead.leads(r) })
	voters := prefer(keptRunning, func(r reading) bool { return r.votes })
	return medianNear(voters, byWindow, system)
}

// startingTime returns the system clock by which nodes without a timeline set their time. founded is
// the offset of the time at which their cluster began.
func startingTime(clocks []reading, founded time.Duration) reading {
	// Of two candidates the earlier is safer, because it ends no window. But a clock from before the
	// cluster began is probably wrong.
	start, late := medians(clocks, bySystem)
	if start.system < founded && late.system >= founded {
		start = late
	}
	start.window = start.system
	return start
}
