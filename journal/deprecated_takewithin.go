package journal

import "github.com/murmurate/murmurate/limiter"

// TakeWithin is [limiter.Table.TakeWithin] with marks reduced to what is on disk,
// followed by Keep. Nothing can lower a mark in between. A mark without an End
// applies to any window.
//
// It also charges nothing and reports false if the clock was once ahead, a durable counter has no mark
// in that window, or a durable limit is [limiter.Limit.Billed], which rules out reserving in advance.
//
// It holds a lock of all counters while the table decides.
//
// Deprecated: Use murmurate.Start with Options.DataDir, which stores durable counts itself.
func (c *Counters) TakeWithin(table *limiter.Table, now limiter.Instant, call *limiter.Call, results []limiter.Result, marks []limiter.Window) bool {
	if len(call.Charges) > limiter.MaxCharges {
		return false // the call is invalid
	}
	if c.wentBack {
		return false // the caller must call Rewind and Resume
	}
	c.mu.Lock()
	defer c.mu.Unlock()

	for i := range call.Charges {
		charge := &call.Charges[i]
		if !charge.Limit.Durable {
			continue
		}
		m := c.marks.get(charge.ID(call.Subject))
		if m == nil || charge.Limit.Billed() {
			return false
		}
		if marks[i].End != 0 && marks[i].End != m.end {
			return false // the disk covers another window
		}
		c.taking[i] = m
		marks[i] = limiter.Window{Used: min(marks[i].Used, m.durable), End: m.end}
	}

	if !table.TakeWithin(now, call, results, marks) {
		return false
	}

	for i := range call.Charges {
		charge := &call.Charges[i]
		if charge.Limit.Durable && marks[i].Used > c.taking[i].counted {
			c.recordUsageLocked(charge.ID(call.Subject), c.taking[i], marks[i].Used, charge.Limit.Count)
		}
	}
	return true
}

// Is reports whether journal is c itself. A type that embeds c may have its own
// Keep, which TakeWithin would bypass.
//
// Deprecated: Only callers of TakeWithin need it.
func (c *Counters) Is(journal any) bool { return journal == c }
