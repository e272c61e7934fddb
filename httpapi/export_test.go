package httpapi

import (
	"context"
	"testing"

	"github.com/murmurate/murmurate/policy"
)

// Test helpers that package httpapi_test shares with this package's own tests.
var (
	Serve      = serve
	NewAddress = newAddress
	NewSink    = newSink
)

// RealNode is a *murmurate.Node. That package imports this one, so only package httpapi_test can start one.
type RealNode interface {
	Node
	Overrides
	Explain(policy.Request) []policy.Explanation
	Close(context.Context) error
}

// These start a node for one test, from the text of a configuration file or from policies.
var (
	configured   func(t *testing.T, text string) RealNode
	withPolicies func(t testing.TB, policies ...policy.Policy) RealNode
)

// ProvideNodes sets configured and withPolicies.
func ProvideNodes(fromText func(*testing.T, string) RealNode, fromPolicies func(testing.TB, ...policy.Policy) RealNode) {
	configured = fromText
	withPolicies = fromPolicies
}
