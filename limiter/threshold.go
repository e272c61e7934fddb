package limiter

import (
	"math"
	"time"
)

// Thresholds lists whole percentages of a limit's Count in ascending order. A 0 ends the list.
// They go up to 100, or to 1,000 in a soft limit.
//
// A table reports each threshold once per counter and window, in [Result.Crossed] of the first
// check or settlement that finds it reached. A Peek, an admitted Hold and a repeat report nothing.
// A hard limit seldom lands on its Count, so it also counts as used up when it denies a cost
// of at most a tenth of that.
//
// A refund does not re-arm a threshold. A Count above all earlier ones in the window re-arms
// those that are no longer reached. If a counter has no record of its reports, as after
// [Table.Restore], the thresholds that it has reached count as reported.
type Thresholds [8]uint16

// maxPercent is the highest threshold of a soft limit.
const maxPercent = 1000

// valid reports whether t is ascending, has only zeros after its end, and stays within the range
// of a soft or a hard limit.
func (t *Thresholds) valid(soft bool) bool {
	highest := uint16(100)
	if soft {
		highest = maxPercent
	}

	for i, percent := range t {
		if percent > highest {
			return false
		}
		if i == 0 || percent == 0 {
			continue
		}
		if previous := t[i-1]; previous == 0 || percent <= previous {
			return false
		}
	}
	return true
}

// between returns a bit for each threshold in (from, to], and the highest of them or else from.
func (t *Thresholds) between(from, to int64) (bits uint8, highest int64) {
	highest = from
	for i, percent := range t {
		if p := int64(percent); p > from && p <= to {
			bits |= 1 << i
			highest = p
		}
	}
	return bits, highest
}

// notifies reports whether l has thresholds.
func (l *Limit) notifies() bool { return l.NotifyAt[0] != 0 }

// notifies reports whether any limit of c has thresholds.
func (c *Call) notifies() bool {
	for i := range c.Charges {
		if c.Charges[i].Limit.notifies() {
			return true
		}
	}
	return false
}

// percentUsed returns used as a percentage of l's count, rounded down and at most maxPercent.
func (l *Limit) percentUsed(used int64) int64 {
	if used == 0 {
		return 0
	}
	percent, _ := mul128(uint64(used), 100).quoRem(l.params().count)
	return int64(min(percent, maxPercent))
}

// reports is a window's record of the thresholds that it has reported. It has two percentages, so
// that counts which alternate on one counter do not re-arm each other's thresholds.
type reports struct {
	top     int64 // the rank of the window's highest count; never 0 in a record
	atTop   int64 // the highest percentage reported for that count
	highest int64 // the highest percentage reported for any count
	lowered bool  // the latest check had a lower count than top
}

// countRank compresses l's count to a positive number of 42 bits, keeping the order of counts
// that differ by a billionth or more.
func (l *Limit) countRank() int64 {
	// The bits of positive floats are ordered like their values. The shift keeps the exponent and
	// 31 bits of the fraction. Adding 1 gives a count of 0 a positive rank too.
	count := float64(l.params().count + 1)
	return int64(math.Float64bits(count) >> reportsTopShift)
}

// The layout of packed reports, from the lowest bit: lowered (1 bit), highest (10), atTop (10) and top (42).
const (
	reportsLoweredBit   = 1
	reportsHighestShift = 1
	reportsAtTopShift   = 11
	reportsTopShift     = 21
	reportsPercentMask  = 1<<10 - 1
)

// pack returns r as windowState.reports. Of two records of a window, the larger has seen more.
// The layout is stored and replicated, and must not change.
func (r reports) pack() int64 {
	word := r.top<<reportsTopShift | r.atTop<<reportsAtTopShift | r.highest<<reportsHighestShift
	if r.lowered {
		word |= reportsLoweredBit
	}
	return word
}

func unpackReports(word int64) reports {
	return reports{
		top:     word >> reportsTopShift,
		atTop:   (word >> reportsAtTopShift) & reportsPercentMask,
		highest: (word >> reportsHighestShift) & reportsPercentMask,
		lowered: word&reportsLoweredBit != 0,
	}
}

// notifyingWindow returns c's counter if it has thresholds and an open window, or else nil.
func (s *shard) notifyingWindow(now Instant, subject Subject, c *Charge) *cell {
	if !c.Limit.notifies() || !c.Limit.Algorithm.Windowed() || c.CooldownOnly {
		return nil
	}
	if i := s.find(subject, c); i >= 0 && now.Wall < windowStateOf(s.cells.at(i).state).end {
		return s.cells.at(i)
	}
	return nil
}

func (s *shard) setReports(e *cell, r reports) {
	w := windowStateOf(e.state)
	if word := r.pack(); word != w.reports {
		w.reports = word
		e.state = w.state()
		s.markDirty(e)
	}
}

// armThresholds runs before a call. It gives a record to each window that has lost its own, and
// re-arms the thresholds that a higher count has moved beyond the usage.
func (s *shard) armThresholds(now Instant, call *Call) {
	for i := range call.Charges {
		c := &call.Charges[i]
		e := s.notifyingWindow(now, call.Subject, c)
		if e == nil {
			continue
		}

		w := windowStateOf(e.state)
		known := unpackReports(w.reports)
		rank := c.Limit.countRank()
		if rank <= known.top {
			continue
		}

		reached := c.Limit.percentUsed(w.used)
		if known.top == 0 {
			// The window has no record, as after a restore. Assume that what it has reached was reported.
			known.highest = reached
		}
		s.setReports(e, reports{top: rank, atTop: min(known.highest, reached), highest: known.highest})
	}
}

// reportThresholds runs after a call, and sets Crossed in its results.
func (s *shard) reportThresholds(now Instant, call *Call, results []Result) {
	mayReport := call.mayReportThresholds(results)
	for i := range call.Charges {
		c := &call.Charges[i]
		r := &results[i]
		e := s.notifyingWindow(now, call.Subject, c)
		if e == nil {
			continue
		}

		w := windowStateOf(e.state)
		known := unpackReports(w.reports)
		known.top = max(known.top, c.Limit.countRank()) // the call may have opened the window
		if mayReport {
			reached := c.percentReached(w.used, r)
			r.Crossed = known.report(c.Limit, reached, call.isLate())
		}

		// A cooldown may have overwritten the usage in r, which the report is about.
		if r.Crossed != 0 && r.Allowed && c.Cooldown > 0 {
			r.Remaining = remaining(c.Limit.params().count, uint64(w.used))
			r.ResetAfter = time.Duration(w.end - now.Wall)
		}
		s.setReports(e, known)
	}
}

// mayReportThresholds reports whether these results of c can carry thresholds. Each threshold is
// reported only once, so it would be lost in a result that the caller discards.
func (c *Call) mayReportThresholds(results []Result) bool {
	if c.Quiet || c.Purpose != ForCheck {
		return false
	}

	admitted := true
	for i := range results {
		r := &results[i]
		if r.Contended { // the results of the next attempt replace these
			return false
		}
		if r.Repeated && c.Op != Settle {
			return false
		}
		admitted = admitted && r.Allowed
	}

	// The results of an admitted hold are replaced by those of its confirmation.
	return c.Op != Hold || !admitted
}

// percentReached returns the percentage up to which c reports thresholds, given its result and
// the usage after the call.
func (c *Charge) percentReached(used int64, r *Result) int64 {
	l := c.Limit
	count := int64(l.params().count)
	smallCost := c.Cost <= max(count/10, 1)
	lacksRoom := !l.Soft && used+max(c.Cost, 1) > count

	switch {
	case !r.Allowed && smallCost && lacksRoom:
		return 100 // the limit is as good as used up; see [Thresholds]
	case r.Cooling: // r may not show the usage, so a later call reports it
		return 0
	default:
		return l.percentUsed(used)
	}
}

// report records and returns l's unreported thresholds up to percent. late is as in [request].
func (r *reports) report(l *Limit, percent int64, late bool) (crossed uint8) {
	lower := l.countRank() < r.top
	if !late {
		r.lowered = lower
	}
	switch {
	case !lower:
		crossed, r.atTop = l.NotifyAt.between(r.atTop, percent)
		r.highest = max(r.highest, r.atTop)
	case r.lowered:
		// The lower count is in force. Otherwise this is a late call with the count from before a
		// top-up, and its percentage would be too high.
		crossed, r.highest = l.NotifyAt.between(r.highest, percent)
	}
	return crossed
}
