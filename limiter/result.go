package limiter

import "time"

// Never is the RetryAfter of a call that can never pass, and the NextUnit of
// a limit whose units do not come back with time.
const Never time.Duration = -1

// Source says where a decision came from, strongest first. The numbers are
// ordered so that the weakest of several is the largest.
type Source uint8

const (
	// SourceOwner means that the key's owner decided. The decision is exact.
	SourceOwner Source = iota
	// SourceLease means that the node spent a token that the owner had charged and lent to it. The
	// decision is exact.
	SourceLease
	// SourceDeniedCache means that the node repeated a denial by the owner, which it caches for at
	// most a second.
	SourceDeniedCache
	// SourceSketch is reserved: no decision has it. Sources are sent by number, so it keeps its place.
	SourceSketch
	// SourceStandby means that another member has taken over from a failed owner. Its replica may
	// lack the owner's last admissions.
	SourceStandby
	// SourceShare means that the owner was unreachable, and a fraction of the limit decided: that of
	// this node, or of its part of a split network.
	SourceShare
	// SourceFailOpen means that the policy's failure mode admitted the call without counting it.
	SourceFailOpen
	// SourceFailClosed means that the call was denied without being counted, because of the policy's
	// failure mode or a full table.
	SourceFailClosed
	// SourceNone means that no limit applied.
	SourceNone
)

var sourceNames = [...]string{
	SourceOwner:       "owner",
	SourceLease:       "lease",
	SourceDeniedCache: "denied_cache",
	SourceSketch:      "sketch",
	SourceStandby:     "standby",
	SourceShare:       "share",
	SourceFailOpen:    "fail_open",
	SourceFailClosed:  "fail_closed",
	SourceNone:        "none",
}

// Sources lists every source in order.
func Sources() []Source {
	return []Source{SourceOwner, SourceLease, SourceDeniedCache, SourceSketch, SourceStandby, SourceShare, SourceFailOpen, SourceFailClosed, SourceNone}
}

// String returns the name used in JSON and in metrics, such as "owner".
func (s Source) String() string {
	if int(s) < len(sourceNames) {
		return sourceNames[s]
	}
	return "unknown"
}

// ByOwner reports whether the key's owner decided, directly or through a token loan or a cached
// denial.
func (s Source) ByOwner() bool { return s < SourceStandby }

// Whole reports whether the key's counters decided against the whole limit, at the owner or a
// standby. It is false for a share or another failure mode.
func (s Source) Whole() bool { return s <= SourceStandby }

// Result is one limit's answer to one call. Durations include any cooldown, are rounded up to
// whole nanoseconds, and saturate instead of overflowing.
type Result struct {
	// Allowed says whether this limit admits the call. The call as a whole
	// passes, and is charged, only if every limit admits it.
	Allowed bool
	// Contended is set on a denial if the limit would have admitted the call without the open holds
	// of other calls, or without their tentative charges.
	Contended bool
	// Cooling is set on a denial that starts a cooldown or happens during one or during a [Pause].
	// Contended is then false.
	Cooling bool
	// Repeated is set on an admission that charged nothing, because an earlier call
	// with the same [CallID] was admitted, or because the receipt was already settled.
	// On a denial it means that the earlier call was a different one.
	Repeated bool
	// Source says where the answer came from.
	Source Source
	// Crossed has bit i set if this call reports the threshold Limit.NotifyAt[i]; see [Thresholds].
	Crossed uint8
	// Irregular is set with Crossed if the period did not start when the limit's calendar says, as after
	// a change of the billing day. It is for the node's own use.
	Irregular bool
	// Lent is the number of tokens lent for the call's [Loan]. Remaining excludes them.
	Lent int32
	// ReceiptOffset lets [ReceiptID.First] derive the first call's receipt from that of a repeat.
	ReceiptOffset int32
	// Limit is the limit's Count.
	Limit int64
	// Remaining is how many cost-1 calls would pass now, never negative. It
	// can exceed Limit up to the burst.
	Remaining int64
	// RetryAfter is the time after which the same call would pass if nothing
	// else happened: 0 if Allowed, [Never] if the cost exceeds the capacity.
	RetryAfter time.Duration
	// NextUnit is the time until one more unit is available. It is 0 for an unused counter, and
	// [Never] if waiting does not help.
	NextUnit time.Duration
	// ResetAfter is the time until the whole limit is available again.
	ResetAfter time.Duration
	// Delay is how long an admitted call waits its turn in a leaky bucket, or for a token that it has reserved.
	Delay time.Duration
	// Excess is the usage of a fixed window or quota beyond its Count. A soft limit, a
	// settlement or a lowered Count can cause it.
	Excess int64
}

// Aged returns r as it stands after that much time without another call: its waits are shorter, but a positive
// one stays positive. It reports no threshold again.
func (r Result) Aged(by time.Duration) Result {
	for _, wait := range [...]*time.Duration{&r.RetryAfter, &r.NextUnit, &r.ResetAfter} {
		if *wait > 0 {
			*wait = max(*wait-max(by, 0), 1)
		}
	}
	r.Lent = 0
	r.Crossed = 0
	return r
}
