package limiter

// AlgorithmProperties describes an algorithm. It is zero for an unknown one.
type AlgorithmProperties struct {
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

// algorithmProperties has a row for every byte, so that a lookup needs no bounds check.
var algorithmProperties = [256]AlgorithmProperties{
	TokenBucket:   {Name: "token_bucket", Bucket: true},
	LeakyBucket:   {Name: "leaky_bucket", Bucket: true, Queues: true},
	FixedWindow:   {Name: "fixed_window", Windowed: true},
	SlidingWindow: {Name: "sliding_window", Fades: true},
	SlidingLog:    {Name: "sliding_log", KeepsList: true},
	Concurrency:   {Name: "concurrency", KeepsList: true},
	Quota:         {Name: "quota", Windowed: true},
}

// Properties returns the properties of a. They are read-only.
//
// Code that treats a group of algorithms alike asks for the property that defines the group. Code that
// depends on the arithmetic or the stored state of each algorithm switches over all of them instead.
// A test fails if such a switch lacks an algorithm, even if it has a default.
func (a Algorithm) Properties() *AlgorithmProperties { return &algorithmProperties[a] }
