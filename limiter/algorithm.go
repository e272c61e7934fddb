package limiter

import (
	"fmt"
	"strings"
)

// Algorithm selects how a [Limit] counts. The zero value is invalid. The values are part of
// the peer protocol and never change.
type Algorithm uint8

const (
	// TokenBucket holds up to Burst tokens and refills at Count per Period.
	TokenBucket Algorithm = 1 + iota
	// LeakyBucket is a queue that drains at Count per Period. Up to Burst units may wait in
	// it, and [Result.Delay] tells an admitted call how long to wait.
	LeakyBucket
	// FixedWindow admits Count units per window; [Align] says where windows begin. Up to
	// twice the count can pass around a window boundary.
	FixedWindow
	// SlidingWindow estimates the usage in the last Period from the current fixed window
	// and a weighted part of the previous one.
	SlidingWindow
	// SlidingLog records the time of every admitted call. It never admits more than Count in any
	// interval of one Period. Up to [MaxLogCount] it is exact, and its memory grows with Count.
	// Above that it keeps about 1,000 times, and frees a unit up to a thousandth of Period late.
	SlidingLog
	// Concurrency limits the number of operations in progress. Each occupies a slot until
	// its lease is released or expires. See [Acquire].
	Concurrency
	// Quota counts like FixedWindow, and is meant for long-term allowances such as a plan's
	// monthly calls, bytes or tokens. Its denials are reported separately from those of
	// rate limits. Quotas from a configuration file are Durable.
	Quota
)

// Algorithms returns all algorithms in numeric order.
func Algorithms() []Algorithm {
	var all []Algorithm
	for a := TokenBucket; a.known(); a++ {
		all = append(all, a)
	}
	return all
}

// algorithmNames returns the names of all algorithms, separated by commas.
func algorithmNames() string {
	var names []string
	for _, a := range Algorithms() {
		names = append(names, a.String())
	}
	return strings.Join(names, ", ")
}

// ParseAlgorithm returns the algorithm with the given configuration name.
func ParseAlgorithm(name string) (Algorithm, bool) {
	for a := TokenBucket; a.known(); a++ { // unlike Algorithms, this allocates nothing
		if a.Properties().Name == name {
			return a, true
		}
	}
	return 0, false
}

// String returns the configuration name, such as "token_bucket".
func (a Algorithm) String() string {
	if name := a.Properties().Name; name != "" {
		return name
	}
	return fmt.Sprintf("algorithm(%d)", uint8(a))
}

func (a Algorithm) known() bool { return a.Properties().Name != "" }

func (a Algorithm) isBucket() bool { return a.Properties().Bucket }

// Windowed reports whether a is [FixedWindow] or [Quota].
func (a Algorithm) Windowed() bool { return a.Properties().Windowed }
