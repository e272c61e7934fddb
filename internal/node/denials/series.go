package denials

import (
	"cmp"
	"slices"
	"time"

	"github.com/murmurate/murmurate/limiter"
)

const (
	// maxGap is the pause after which a denial begins a new series.
	maxGap = int64(time.Minute)
	// maxSeries bounds the series of one key on one node.
	maxSeries = 8
)

// Reason says what kind of rule has denied. The numbers are sent to peers.
type Reason uint8

// The reasons of denials.
const (
	Limit Reason = iota
	Cooldown
	Paused
	Blocked
	Unavailable
)

var reasonNames = map[Reason]string{Limit: "limit", Cooldown: "cooldown", Paused: "paused", Blocked: "blocked", Unavailable: "unavailable"}

// String returns the value of policy.DenialSeries.Reason.
func (r Reason) String() string { return cmp.Or(reasonNames[r], "unknown") }

// Kind is what the denials of a series have in common.
type Kind struct {
	// Limit is the name that the limit has in decisions, or empty.
	Limit  string
	Reason Reason
	Source limiter.Source
	Cause  limiter.Cause
	Shadow bool
}

// series counts denials between two Unix times in nanoseconds.
type series struct {
	Kind
	First, Last int64
	Count       int64
}

func (s *series) isContinuedBy(kind Kind, at int64) bool {
	return s.Kind == kind && at-s.Last <= maxGap
}

func (s *series) absorb(other *series) {
	s.First = min(s.First, other.First)
	s.Last = max(s.Last, other.Last)
	s.Count += other.Count
}

// extend adds next to the series that it continues, or else appends it.
func extend(all []series, next *series) []series {
	for i := len(all) - 1; i >= 0; i-- {
		if all[i].isContinuedBy(next.Kind, next.First) {
			all[i].absorb(next)
			return all
		}
	}
	return append(all, *next)
}

// shorten joins the two series of one kind that cover the least time together. If all kinds differ,
// it drops the first series, and returns when that ended.
func shorten(all []series) (_ []series, lost int64) {
	var into, from int
	for i := range all {
		for j := i + 1; j < len(all); j++ {
			isShorter := from == 0 || all[j].Last-all[i].First < all[from].Last-all[into].First
			if all[i].Kind == all[j].Kind && isShorter {
				into, from = i, j
			}
		}
	}
	if from == 0 {
		lost = all[0].Last
	} else {
		all[into].absorb(&all[from])
	}
	return slices.Delete(all, from, from+1), lost
}

func dropBefore(all []series, oldest int64) []series {
	return slices.DeleteFunc(all, func(s series) bool { return s.Last < oldest })
}
