package httpapi

import (
	"context"
	"time"

	"github.com/murmurate/murmurate/internal/web/restapi"
	"github.com/murmurate/murmurate/policy"
)

// Node decides the checks of an [API]. It must be safe for concurrent use. *murmurate.Node
// implements it.
type Node interface {
	// Check decides one request. If the error is policy.ErrInput, nothing was decided or
	// charged. With any other error, the policy's failure mode made the decision.
	Check(ctx context.Context, r policy.Request) (policy.Decision, error)
	// CheckAll decides each request as Check would, and returns the outcomes in the same order. It
	// must not retain rs. If the Node also has the CheckAllInto method of murmurate.Node, batches
	// use that.
	CheckAll(ctx context.Context, rs []policy.Request) []policy.Outcome
	// Settle replaces a receipt's estimated cost with the actual cost, once. If the error is
	// policy.ErrInput (such as policy.ErrReceiptExpired), the receipt or the cost is invalid
	// and nothing changed. After any other error the settlement may be incomplete, and calling
	// Settle again completes it.
	Settle(ctx context.Context, receipt string, actual int64) (policy.Decision, error)
	// Reset clears the counters of a key, under each of its policy.Set.LookupKeys, and returns
	// what a check would then see. After an error the counters may not have been reset.
	Reset(ctx context.Context, policyName, key string) (policy.Decision, error)
	// Grant decides one request and, if it is admitted, gives it a lease on its concurrency
	// limits. Its errors are those of Check.
	Grant(ctx context.Context, r policy.Request) (policy.Grant, error)
	// Renew restarts the TTL of a lease. The error is policy.ErrInput if the token is invalid
	// or ttl is too long, and policy.ErrLapsed if the lease is lost. After any other error the
	// state of the lease is unknown.
	Renew(ctx context.Context, token string, ttl time.Duration) (policy.Grant, error)
	// Release frees the slots of a lease and reports whether all are free. The only error is a
	// policy.ErrInput for an invalid token.
	Release(ctx context.Context, token string) (released bool, err error)
	// Policies returns the policies in force.
	Policies() *policy.Set
}

// CounterAdmin is an optional interface of a [Node], and murmurate.Node implements it.
// With it the API serves POST /v1/peek and /v1/reset, and /v1/keys uses it in place of
// CheckAll and Reset. An error that is policy.ErrInput means that nothing was done.
type CounterAdmin interface {
	// PeekTarget reads the counters of t. Other errors are as for Node.Check.
	PeekTarget(ctx context.Context, t policy.Target) (policy.Counters, error)
	// ResetTarget clears the counters of t. Other errors are as for Node.Reset.
	ResetTarget(ctx context.Context, t policy.Target) (policy.Counters, error)
	// ResetPolicy clears all counters of a policy.
	ResetPolicy(policyName string) error
}

// The server finds it by type assertion, so it must not ask for more methods.
var _ restapi.CounterAdmin = CounterAdmin(nil)
