package limiter

import "time"

// Never is the RetryAfter of a call that can never pass, and the NextUnit of
// a limit whose units do not come back with time.
const Never time.Duration = -1

// Source says where a decision came from, strongest first. The numbers are
// ordered so that the weakest of several is the largest.
type Source uint8

const (
	// SourceOwner is the key's owner: exact.
	SourceOwner Source = iota
	// SourceLease is tokens that the owner has lent to the asking node, and charged: exact.
	SourceLease
	// SourceDeniedCache is a denial of the owner's that the asking node remembers, for a
	// second at most.
	SourceDeniedCache
	// SourceSketch is the key's owner too, which is full of live counters and
	// counts the key together with others: it may deny too early, never too late.
	SourceSketch
	// SourceStandby is the member that acts for the key's owner, which is lost. It
	// goes on from a copy, which may lack what the owner admitted last.
	SourceStandby
	// SourceShare is a part of the limit: that of the asking node, while the owner
	// cannot be reached, or that of the members on one side of a cut.
	SourceShare
	// SourceFailOpen admitted without counting, as the policy says.
	SourceFailOpen
	// SourceFailClosed denied without counting, as the policy says or
	// because there was no room to count.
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

// ByOwner reports whether the key's owner decided, now or a moment ago.
func (s Source) ByOwner() bool { return s <= SourceSketch }

// Whole reports whether the key's own counters decided, wherever they are: not a share
// of the limit, and no failure mode.
func (s Source) Whole() bool { return s <= SourceStandby }

// Result is one limit's answer to one call, with its cool-down if it has begun
// one. Durations are rounded up to whole nanoseconds and saturate instead of
// overflowing.
type Result struct {
	// Allowed says whether this limit admits the call. The call as a whole
	// passes, and is charged, only if every limit admits it.
	Allowed bool
	// Contended is set on a denial that only the open holds of others cause:
	// without them this limit would have admitted the call.
	Contended bool
	// Cooling is set on a denial that has begun a cool-down, or falls into one.
	// Contended is not set then.
	Cooling bool
	// Repeated is set on an admission that charged nothing, because an earlier call
	// with the same [CallID] was admitted. On a denial it means that the earlier call
	// was a different one.
	Repeated bool
	// Source says where the answer came from.
	Source Source
	// Lent is the tokens that the call's [Loan] was given. They are not among Remaining.
	Lent int32
	// ReceiptOffset leads from the receipt of a repeat to that of the first call: see
	// [ReceiptID.First].
	ReceiptOffset int32
	// Limit is the limit's Count.
	Limit int64
	// Remaining is how many cost-1 calls would pass now, never negative. It
	// can exceed Limit up to the burst.
	Remaining int64
	// RetryAfter is the time after which the same call would pass if nothing
	// else happened: 0 if Allowed, [Never] if the cost exceeds the capacity.
	RetryAfter time.Duration
	// NextUnit is the time until one more unit is available: 0 when unused,
	// [Never] when time brings none.
	NextUnit time.Duration
	// ResetAfter is the time until the counter is as if unused.
	ResetAfter time.Duration
	// Delay is how long an admitted call waits its turn in a leaky bucket.
	Delay time.Duration
}
