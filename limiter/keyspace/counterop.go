package keyspace

// This file is the arithmetic of a plain counter: a signed 64-bit integer with an expiry,
// as the Redis protocol and Envoy's rate limit service need it. Unlike a limit, it has no
// maximum of its own, so an addition counts even when the caller then denies the request.
//
// A listener translates a request into [CounterOp] values. They travel to the key's owner in a
// limiter.Call, where the table runs [CounterOp.Apply] on the stored [CounterState] under one lock. A node that
// cannot reach the owner runs them on a [LocalCounter] copy instead, and later sends the owner one
// [OpMerge] operation with what it has counted.

// OpKind says what an [CounterOp] does. The numbers travel between nodes: the list is only appended to.
type OpKind uint8

const (
	// OpGet changes nothing.
	OpGet OpKind = iota
	// OpAdd adds Value, which may be negative. A missing counter starts from 0. If the sum would
	// leave [Min, Max] (with [Bounded]) or overflow, nothing changes, except with [Saturate].
	// The counter keeps its expiry unless the Op gives one.
	OpAdd
	// OpSet stores Value. The counter keeps its expiry unless the Op gives one.
	OpSet
	// OpExpire changes the expiry of a counter that exists.
	OpExpire
	// OpDelete removes the counter.
	OpDelete
	// OpThrottle is the generic cell rate algorithm. The counter holds a time in Unix ns, and its
	// debt is how far that is ahead of now. Throttle adds Value ns to the debt, unless the debt
	// would then exceed Max ns. The counter expires when its debt has drained.
	OpThrottle
	// OpMerge charges what another node has counted meanwhile. Only [LocalCounter.Pending] makes one.
	OpMerge
)

// OpFlags modify an [CounterOp]. The numbers travel between nodes.
type OpFlags uint16

const (
	// Bounded makes an Add respect Min and Max.
	Bounded OpFlags = 1 << iota
	// Saturate makes an Add stop at the bound, or at the end of int64, instead of doing nothing.
	// It still does nothing if the counter is so far outside the bounds that the change overflows.
	Saturate
	// IfMissing makes a Set apply only to a missing counter.
	IfMissing
	// IfExists makes a Set apply only to a counter that exists.
	IfExists
	// IfNoExpiry and the next three flags are conditions on the counter's current expiry,
	// where none counts as infinitely late. An Expire is not applied unless all hold. An Add
	// still adds, and leaves the expiry alone.
	IfNoExpiry
	// IfExpiry holds if the counter has an expiry.
	IfExpiry
	// IfLater holds if the new expiry is later than the current one.
	IfLater
	// IfEarlier holds if the new expiry is earlier than the current one.
	IfEarlier
	// replaces makes a Merge delete the counter first.
	replaces
	// drains marks the Merge of a throttle.
	drains

	allFlags = drains<<1 - 1
)

// When says how [Expiry.Millis] is meant. The numbers travel between nodes.
type When uint8

const (
	// KeepExpiry leaves the expiry as it is. A new counter has none.
	KeepExpiry When = iota
	// ExpireNever removes the expiry. The counter then lives for the Op's MaxLife.
	ExpireNever
	// ExpireAfter is Millis from now.
	ExpireAfter
	// ExpireAt is the Unix time Millis.
	ExpireAt
	// ExpireAtWindowEnd is the next multiple of Millis since the Unix epoch.
	ExpireAtWindowEnd
	// ExpireAtMonthEnd is the start of the next calendar month in UTC.
	ExpireAtMonthEnd
)

// Expiry is the expiry that an [CounterOp] gives its counter. The node that applies the Op reads the
// clock. A time that is not in the future deletes the counter.
type Expiry struct {
	When   When
	Millis int64
}

// CounterTag takes the place of a limit's tag in the identity of a plain counter.
const CounterTag = 0x636f756e74657231

// MaxExpiry is the latest expiry, in Unix ms: some 30 million years ahead. Later ones become this.
const MaxExpiry = 1_000_000_000_000_000_000

// Database identifies the Redis database of a key. The numbers are stored, and travel between nodes.
type Database uint8

const (
	// NoDatabase is that of Envoy's counters, and of keys that release 0.3 or earlier has written.
	NoDatabase Database = 0
	// LastDatabase is the highest valid Database.
	LastDatabase Database = 16
)

// DatabaseOf returns the Database that SELECT chooses by index.
func DatabaseOf(index int) Database { return Database(index + 1) }

// CounterOp is one operation on a counter. The zero value is a Get.
type CounterOp struct {
	Kind     OpKind
	Database Database
	Flags    OpFlags
	Value    int64
	Min, Max int64
	Expiry   Expiry
	// MaxLife is how long, in ms, a counter lives if this Op leaves it without an expiry by
	// creating it, setting it or removing its expiry. Additions do not prolong that.
	// 0 is [DefaultMaxLife]. See also [Forever].
	MaxLife int64
	// DenyFrom is the value from which the caller denies its request, or 0 if that is unknown. It
	// matters only to [CounterOp.Denied], and is not sent to peers.
	DenyFrom int64

	// Result receives the answer when the Op is decided as part of a limiter.Call. So calls that run
	// at the same time must not share an Op. [CounterOp.Apply] neither reads nor sets it.
	Result CounterResult
}

// DefaultMaxLife is a day, in ms.
const DefaultMaxLife = 24 * 60 * 60 * 1000

// Valid reports whether this version knows what op means.
func (op *CounterOp) Valid() bool {
	return op.Kind <= OpMerge && op.Flags <= allFlags && op.Expiry.When <= ExpireAtMonthEnd && op.MaxLife >= 0 &&
		op.Database <= LastDatabase && (op.Expiry.When != ExpireAtWindowEnd || op.Expiry.Millis > 0)
}

// Denied reports whether op's Result shows that the counter has reached the caller's limit.
func (op *CounterOp) Denied() bool {
	adds := (op.Kind == OpAdd || op.Kind == OpThrottle) && op.Value > 0
	saturated := op.Kind == OpAdd && op.Result.Value-op.Result.Before < op.Value
	refused := adds && (!op.Result.Applied || saturated)
	return refused || (op.DenyFrom > 0 && op.Result.Value >= op.DenyFrom)
}

// The values of [CounterResult.TTL] that are not durations. They are those of Redis.
const (
	NoExpiry       = -1
	MissingCounter = -2
)

// CounterResult is the answer to an [CounterOp].
type CounterResult struct {
	// Applied is false if a condition or a bound refused the Op, or if an Expire or a Delete
	// found no counter.
	Applied bool
	// Existed and Before describe the counter before the Op. A missing counter's value is 0.
	Existed bool
	Before  int64
	// Value is the value that the Op left, even if its expiry then deleted the counter.
	// For a Throttle it is the debt in ns, including Op.Value only if that was applied.
	Value int64
	// TTL is the time until the counter expires after the Op, in ms, or [NoExpiry] or [MissingCounter].
	TTL int64
	// NeedsProgram is set if the key is no plain counter, so that only a Program can use it.
	// No Op of the call was applied, and the other fields are zero.
	NeedsProgram bool
}
