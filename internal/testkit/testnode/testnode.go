package testnode

import (
	"context"
	"testing"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/policy"
)

// Start starts a node without a network, and closes it at the end of the test.
func Start(t testing.TB, o murmurate.Options) *murmurate.Node {
	t.Helper()
	o.Alone = true
	node, err := murmurate.Start(t.Context(), o)
	testkit.Must(t, err)
	t.Cleanup(func() { _ = node.Close(context.Background()) })
	return node
}

// WithPolicies is [Start] with default options and these policies.
func WithPolicies(t testing.TB, policies ...policy.Policy) *murmurate.Node {
	t.Helper()
	set, err := policy.NewSet(policies...)
	testkit.Must(t, err)
	return Start(t, murmurate.Options{Policies: set})
}
