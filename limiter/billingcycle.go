package limiter

import "time"

// This file packs the start of a billing cycle into the Anchor of a Limit.
//
// An anchor from 1 to 31 is only a day. A cycle also has a month and a time of day, and is in UTC.
// Both are one integer, which calls, receipts, shares and stored periods carry without reading it.

// An anchor has the day in its low bits, then the second of the day, and then the month. It fits a
// 32-bit int. Anchors are stored and sent, so the layout never changes.
const (
	dayBits    = 5
	secondBits = 17
)

// CycleStart says when the periods of a billing cycle begin.
type CycleStart struct {
	// Month is one in which a quarter or a year begins. Shorter periods ignore it.
	Month time.Month
	// Day is the day of the month or, for a week, 1 (Monday) to 7.
	Day int
	// Time is the time since midnight, in whole seconds.
	Time time.Duration
}

// Anchor returns the anchor that stands for s. That is at least 1<<22, because a month is never 0.
func (s CycleStart) Anchor() int {
	second := int(s.Time / time.Second)
	return int(s.Month)<<(secondBits+dayBits) | second<<dayBits | s.Day
}

// Clock returns the time of day, such as "09:30:15".
func (s CycleStart) Clock() string { return time.Time{}.Add(s.Time).Format(time.TimeOnly) }

// CycleOf returns the start that an anchor stands for. ok is false if the anchor is only a day, or invalid.
func CycleOf(anchor int) (s CycleStart, ok bool) {
	s.Month = time.Month(anchor >> (secondBits + dayBits))
	if s.Month < time.January || s.Month > time.December {
		return CycleStart{}, false
	}
	second := (anchor >> dayBits) % (1 << secondBits)
	s.Time = time.Duration(second) * time.Second
	s.Day = AnchorDay(anchor)
	return s, s.Day > 0 && s.Time < 24*time.Hour
}

// IsCycle reports whether an anchor stands for a billing cycle.
func IsCycle(anchor int) bool {
	_, ok := CycleOf(anchor)
	return ok
}

// AnchorDay returns the day of a valid anchor of either kind.
func AnchorDay(anchor int) int { return anchor % (1 << dayBits) }
