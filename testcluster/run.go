package testcluster

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/internal/node"
	"github.com/murmurate/murmurate/policy"
)

const (
	// formTimeout is how long a new cluster may take to agree.
	formTimeout = 30 * time.Second
	// lingerTime is how long a bubble keeps running after its cluster has closed, so that
	// memberlist's goroutines can finish their probes and state exchanges.
	lingerTime = 5 * time.Minute
)

// Run calls test in a synctest bubble, on virtual time, with a cluster of size nodes named n1,
// n2 and so on. The nodes are ready, agree on the owners and are connected. If no policies are
// given, they use the built-in policy. The cluster is closed when test returns.
//
// The rules of testing/synctest apply: test must not call t.Run, t.Parallel or t.Deadline, or
// block on anything outside the bubble, such as a real connection.
func Run(t *testing.T, size int, test func(t *testing.T, c *Cluster), policies ...policy.Policy) {
	t.Helper()
	RunWith(t, size, Options{Policies: policies}, test)
}

// RunWith is [Run] with options.
func RunWith(t *testing.T, size int, o Options, test func(t *testing.T, c *Cluster)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		c := New(t, o)
		for i := range size {
			c.Start(fmt.Sprint("n", i+1), NodeOptions{})
		}
		c.Await(formTimeout, "the cluster to form", func() bool { return c.Agree() && c.Connected() })
		test(t, c)
	})
}

// Lone is like [Run] for a single node that has no listeners.
func Lone(t *testing.T, test func(t *testing.T, n *murmurate.Node), policies ...policy.Policy) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		set, err := policy.NewSet(policies...)
		if err != nil {
			t.Fatal(err)
		}
		n, err := murmurate.Start(node.WithQuotasInMemory(t.Context()), murmurate.Options{Alone: true, Policies: set})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { closeNow(n) })
		test(t, n)
	})
}

// inBubble reports whether the caller is in a synctest bubble.
func inBubble() (in bool) {
	defer func() { in = recover() == nil }()
	synctest.Wait()
	return true
}
