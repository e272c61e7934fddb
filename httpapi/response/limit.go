package response

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// UsualLimits is how many limits of a request are kept on the stack. More need an allocation.
const UsualLimits = 4

// Limit holds what the rate limit headers need to know about one limit.
type Limit struct {
	name       string // without its policy, as long as that is unambiguous
	isQuota    bool   // a denial means that a quota is used up
	unit       string // the quota unit, empty for requests
	algorithm  limiter.Algorithm
	quota      int64         // units per window, as configured
	window     time.Duration // 0: none
	burst      int64         // 0 unless it exceeds quota
	capacity   int64         // the most units that can be spent at once
	remaining  int64
	nextUnit   time.Duration // limiter.Never: time does not restore units
	retryAfter time.Duration // limiter.Never: waiting does not help
	pace       pace          // set by setPaces
	allowed    bool
	uncounted  bool // decided without a counter, so remaining is unknown
	aligned    bool // nextUnit ends on a whole second of Unix time
	partial    bool // a share of the limit decided, and restores units more slowly
	cooling    bool // a cooldown denies
	money      bool // the units are millionths of a currency
	lifetime   bool // the limit never resets
}

// appendLimits appends the limits of d to buf. It skips shadow and soft limits, so that
// clients do not slow down for a limit that is not enforced.
func appendLimits(buf []Limit, d *policy.Decision) []Limit {
	for i := range d.Limits {
		l := &d.Limits[i]
		if l.Shadow || (l.Soft && l.Allowed) { // a paused key is denied by a soft limit too
			continue
		}
		if l.Details != nil && l.Details.Pooled { // the limit that spills to it includes it
			continue
		}
		buf = append(buf, Limit{})
		f := &buf[len(buf)-1] // filled in place, because a copy measurably slows a check
		f.name = distinctName(shortName(d.Limits, i), buf[:len(buf)-1])
		f.unit = quotaUnit(l.Unit)
		f.algorithm = l.Algorithm
		f.isQuota = l.Algorithm == limiter.Quota && !l.Paused()
		f.quota = l.Limit
		f.window = l.Window
		f.burst = burstOf(l.Algorithm, l.Limit, l.Capacity)
		f.capacity = l.Capacity
		f.remaining = l.Remaining
		f.nextUnit = l.NextUnit
		f.retryAfter = l.RetryAfter
		f.allowed = l.Allowed
		f.cooling = l.Cooling
		f.uncounted = Uncounted(l.Source)
		f.partial = !l.Source.Whole()
		f.aligned = l.Aligned() && l.Window%time.Second == 0 && !f.partial && !l.Cooling && l.NextUnit == l.ResetAfter
		if l.Details != nil && l.Details.UnitName != "" {
			f.unit = l.UnitLabel()
			f.money = l.Unit == limiter.Money
		}
		if l.Details != nil {
			f.quota += l.Details.Spare
			f.capacity += l.Details.Spare
			f.remaining += l.Details.Spare
		}
		f.lifetime = l.Lifetime
		if l.Lifetime && !l.Cooling {
			f.nextUnit = limiter.Never
		}
	}
	return buf
}

// burstOf returns the burst of a bucket if it exceeds the count, and otherwise 0.
func burstOf(a limiter.Algorithm, count, capacity int64) int64 {
	if a.Properties().Queues {
		capacity-- // one unit is in service
	}
	if capacity <= count || !a.Properties().Bucket {
		return 0
	}
	return capacity
}

// quotaUnit returns the qu parameter of RateLimit-Policy, or "" for requests. The draft
// defines "content-bytes" and "concurrent-requests". "tokens" is not in a published draft.
func quotaUnit(u limiter.Unit) string {
	switch u {
	case limiter.Requests:
		return ""
	case limiter.Bytes:
		return "content-bytes"
	default:
		return u.String()
	}
}

// shortName returns the name of limits[i] without its policy, or policy.limit if another
// enforced limit has the same name. Revision 12 of the draft compares names without case.
func shortName(limits []policy.LimitResult, i int) string {
	full := limits[i].Name
	short := trimPolicy(full)
	for j := range limits {
		if j != i && !limits[j].Shadow && strings.EqualFold(trimPolicy(limits[j].Name), short) {
			return strings.Replace(full, "/", ".", 1)
		}
	}
	return short
}

// distinctName numbers a name that one of the earlier limits has in any letter case, as with the
// policies "api" and "API". No limit's own name has a tilde.
func distinctName(name string, earlier []Limit) string {
	distinct := name
	isTaken := func(l Limit) bool { return strings.EqualFold(l.name, distinct) }
	for n := 2; slices.ContainsFunc(earlier, isTaken); n++ {
		distinct = name + "~" + strconv.Itoa(n)
	}
	return distinct
}

// trimPolicy removes the "policy/" prefix from the name of a limit.
func trimPolicy(full string) string {
	return full[strings.IndexByte(full, '/')+1:]
}

// MaxShown is the most limits that the headers report. Proxies and clients often bound
// response headers to 4 or 8 KiB, and may admit a request whose response exceeds that. 16
// limits with the longest names and numbers take less than 7 KiB.
const MaxShown = 16

// limitsToShow returns the MaxShown limits that are closest to denying, in their original
// order.
func limitsToShow(limits []Limit) []Limit {
	if len(limits) <= MaxShown {
		return limits
	}
	ranked := slices.Clone(limits)
	slices.SortStableFunc(ranked, func(a, b Limit) int {
		switch {
		case a.closer(&b):
			return -1
		case b.closer(&a):
			return 1
		}
		return 0
	})
	return slices.DeleteFunc(slices.Clone(limits), func(l Limit) bool { return !slices.Contains(ranked[:MaxShown], l) })
}

// closest returns the limit that is closest to denying, or nil if none was counted.
func closest(limits []Limit) *Limit {
	var found *Limit
	for i := range limits {
		l := &limits[i]
		if !l.uncounted && (found == nil || l.closer(found)) {
			found = l
		}
	}
	return found
}

// closer reports whether l is closer to denying than the other limit. As in a decision, a
// denial comes first, then the longer wait, then fewer remaining units.
func (l *Limit) closer(than *Limit) bool {
	if l.allowed != than.allowed {
		return than.allowed
	}
	if l.allowed || l.retryAfter == than.retryAfter {
		return l.remaining < than.remaining
	}
	return uint64(l.retryAfter) > uint64(than.retryAfter) // limiter.Never, -1, is the longest
}

// Uncounted reports whether a decision from s was made without a counter, so that the
// remaining units are unknown.
func Uncounted(s limiter.Source) bool {
	return s == limiter.SourceFailOpen || s == limiter.SourceFailClosed
}
