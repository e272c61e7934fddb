package algos

// Properties describes an algorithm. It is zero for an unknown one.
type Properties struct {
	// Name is the algorithm's name in the configuration and the HTTP API.
	Name string
	// Bucket is set if usage drains at a steady rate, and the limit has a Burst.
	Bucket bool
	// Queues is set for a bucket that delays the calls that it admits. Its Burst is the length of the
	// queue, and one more unit is in service. The Burst of any other bucket is its capacity.
	Queues bool
	// Windowed is set if all usage ends with its window. Only such a limit can be aligned, durable or
	// soft, or have thresholds.
	Windowed bool
	// Fades is set if usage is counted in windows that are aligned to the epoch, and fades evenly
	// during the window after its own.
	Fades bool
	// KeepsList is set if a counter is a list of calls or holders, and so has no fixed size.
	KeepsList bool
}

// These repeat the values of limiter.Algorithm, which never change. Package limiter imports this one.
const (
	tokenBucket = 1 + iota
	leakyBucket
	fixedWindow
	slidingWindow
	slidingLog
	concurrency
	quota
)

// table has a row for every byte, so that a lookup needs no bounds check.
var table = [256]Properties{
	tokenBucket:   {Name: "token_bucket", Bucket: true},
	leakyBucket:   {Name: "leaky_bucket", Bucket: true, Queues: true},
	fixedWindow:   {Name: "fixed_window", Windowed: true},
	slidingWindow: {Name: "sliding_window", Fades: true},
	slidingLog:    {Name: "sliding_log", KeepsList: true},
	concurrency:   {Name: "concurrency", KeepsList: true},
	quota:         {Name: "quota", Windowed: true},
}

// Of returns the properties of a limiter.Algorithm. They are read-only.
func Of[Algorithm ~uint8](a Algorithm) *Properties { return &table[a] }
