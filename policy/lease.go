package policy

import (
	"context"
	"errors"
	"time"
)

// Errors of leases, matched with errors.Is.
var (
	// ErrLapsed means that a lease has lost its slots: it was not renewed in time, it was
	// released by its token, or its counters were reset or lost. The cause is not
	// recorded.
	ErrLapsed = errors.New("the lease has lapsed or was released: acquire a new one")
	// ErrReleased means that the holder has released the lease.
	ErrReleased = errors.New("the lease was released")
)

// Lease holds one slot of each concurrency limit that applied to a request. The node or
// client that created it renews it until it is released. It is safe for concurrent use.
type Lease interface {
	// Release frees the slots, even if ctx is canceled. Later calls do nothing. An error
	// means that a node was unreachable: the release is retried in the background, and
	// the slots are freed when their TTL expires at the latest.
	Release(ctx context.Context) error
	// Done is closed when the lease is released or lost.
	Done() <-chan struct{}
	// Err returns nil while the lease is held. Afterwards it returns ErrReleased,
	// ErrLapsed, or the error of a closed node.
	Err() error
	// Token returns a string with which the lease can be released at any node.
	Token() string
}

// Grant is a lease that its holder has to renew.
type Grant struct {
	// Decision is the result of the acquisition or renewal.
	Decision Decision
	// Token identifies the lease at any node. It is empty if the request was denied.
	Token string
	// TTL is the time from now until the lease lapses, unless it is renewed.
	TTL time.Duration
}
