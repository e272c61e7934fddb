package acceptance

import (
	"testing"
	"time"

	"github.com/murmurate/murmurate/policy"
)

// Runner starts a cluster, calls test, and then requires that the running nodes serve.
type Runner func(t *testing.T, s Setup, test func(c *Trial))

// Setup describes the cluster that a scenario starts with.
type Setup struct {
	// Size is the number of nodes. They are named n1, n2 and so on.
	Size int
	// Policies are those that the scenario uses. The default is [Daily] and [Login].
	Policies []policy.Policy
	// Disks gives each name a data directory, which outlives its node.
	Disks bool
	// Deadline is the setting cluster.deadline. If it is 0, the default applies.
	Deadline time.Duration
	// ClockOffset is how far ahead the clock of the node of [Cluster.StartSkewed] is.
	ClockOffset time.Duration
}

// Cluster is a set of nodes that a scenario can start, end and disturb. Its methods report errors
// by failing the test.
type Cluster interface {
	// Running returns the names of the running nodes, in the order in which they started.
	Running() []string
	// Node returns a running node.
	Node(name string) Node
	// FreshName returns a name that no node has had.
	FreshName() string

	// Start starts a node, on the disk of that name if there is one, and waits until it is ready.
	Start(name string)
	// Launch is like Start, but may return before the node is ready.
	Launch(name string)
	// StartSkewed starts the node [Skewed], and requires that its clock is off by [Setup.ClockOffset].
	StartSkewed()
	// Stop ends a node as SIGTERM does, and requires a clean exit.
	Stop(name string)
	// Kill ends the nodes at the same time, as SIGKILL does.
	Kill(names ...string)

	// LoseDisk makes the next node of that name start on an empty disk.
	LoseDisk(name string)
	// MoveDisk gives the disk of a node that has ended to another name.
	MoveDisk(from, to string)
	// Stall stops a node for d, and returns at once.
	Stall(name string, d time.Duration)
	// Throttle stops a node for up to 80 ms of every 100 ms, until stop is called.
	Throttle(name string) (stop func())

	// Pace calls call(0) to call(n-1), and waits until all have returned. The calls begin evenly
	// over the given time, and do not wait for each other. If over is 0, they come as fast as the
	// cluster is meant to take them.
	Pace(n int, over time.Duration, call func(i int))
}

// Skewed is the name of the node whose clock is wrong.
const Skewed = "skewed"

// Node is what callers and operators can ask of one node.
type Node interface {
	// Check makes one check. It is safe for concurrent use.
	Check(policyName, key string, cost int64) Answer
	// Charge makes one check, and returns its receipt.
	Charge(policyName, key string) (receipt string)
	// Settle sets the final cost of a receipt.
	Settle(receipt string, cost int64) error
	// Block sets an override that denies a key for d.
	Block(policyName, key string, d time.Duration)
	// Evict removes another member from the cluster.
	Evict(name string, force bool)
	// OwnerOf returns the name of a key's owner.
	OwnerOf(policyName, key string) string
	// Readiness returns the node's report of its conditions, as text.
	Readiness() string
}

// Answer is the result of a check.
type Answer struct {
	Allowed   bool
	Remaining int64
	// Exact is set if the key's owner decided, and Shared if a share did.
	Exact, Shared bool
	// Failed is set if the caller got an error. The policy's failure mode has then decided.
	Failed  bool
	Elapsed time.Duration
}
