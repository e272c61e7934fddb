package acceptance

import "time"

// Tuning lists all steps and bounds in which virtual time and real processes differ.
type Tuning struct {
	// SpendRetries lets [Trial.Spend] repeat a check that the owner did not answer.
	SpendRetries bool
	// SamplesHealing makes [Trial.RequireWhole] report how long before its deadline limits were whole.
	SamplesHealing bool
	// ThrottledFor is how long checks go to a throttled owner.
	ThrottledFor time.Duration
	// ThrottledShares is the least percentage of those checks that shares must decide. It shows that
	// the throttling had an effect.
	ThrottledShares int
}

// VirtualTime is the tuning for nodes whose work takes no time.
var VirtualTime = Tuning{
	SpendRetries:    false,
	SamplesHealing:  true,
	ThrottledFor:    BeforeHandoff,
	ThrottledShares: 20,
}

// RealProcesses is the tuning for nodes that share a machine's CPU with the test.
var RealProcesses = Tuning{
	// Even a healthy owner can miss a deadline while it waits for a processor.
	SpendRetries: true,
	// A sample takes time, so it could delay the measurement beyond its deadline.
	SamplesHealing: false,
	// The same number of calls is spread wider, because each one costs CPU time.
	ThrottledFor: 3 * time.Second,
	// The stops last 60 to 80 ms instead of always 80, so fewer checks miss the deadline.
	ThrottledShares: 5,
}
