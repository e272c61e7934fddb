package testnode

import (
	"testing"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/internal/node"
	"github.com/murmurate/murmurate/internal/overload"
)

// Overload fills the queue of an idle node until end is called. Every check that needs another node or must
// be stored then waits, and gives up. On a lone node, those are acquisitions and the checks that conserve.
func Overload(t testing.TB, n *murmurate.Node) (end func()) {
	t.Helper()
	// The calls are for a node that does not exist, so that no real owner seems silent.
	const owner, calls = 63, 1 << 20
	var plain, stored overload.Demand
	for range calls {
		plain.AddCall(owner)
		stored.AddStoredCall(owner, owner)
	}

	var permits []*overload.Permit
	for _, demand := range []overload.Demand{plain, stored} {
		for _, checks := range []int{1, 100} { // batches have windows of their own
			demand.Checks = checks
			permit := new(overload.Permit)
			if !(*node.Node)(n).Engine().Queue().TryEnter(&demand, permit) {
				t.Fatal("the queue is full already")
			}
			permits = append(permits, permit)
		}
	}
	return func() {
		for _, permit := range permits {
			permit.Release(true)
		}
	}
}
