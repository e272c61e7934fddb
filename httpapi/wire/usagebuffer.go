package wire

import (
	"context"
	"sync"

	"github.com/murmurate/murmurate/policy"
)

// Rows would be most of the garbage of an export, and each collection delays checks.
var buffers = sync.Pool{New: func() any { return new([]policy.UsageRow) }}

type bufferKey struct{}

// WithUsageBuffer returns a context under which a node reuses the memory of its pages. Each page is valid
// until the next is read, or release is called.
func WithUsageBuffer(ctx context.Context) (_ context.Context, release func()) {
	buffer := buffers.Get().(*[]policy.UsageRow)
	return context.WithValue(ctx, bufferKey{}, buffer), func() {
		clear(*buffer) // the pool must not keep keys
		buffers.Put(buffer)
	}
}

// NewUsageRows returns the memory for a page of n rows.
func NewUsageRows(ctx context.Context, n int) []policy.UsageRow {
	buffer, found := ctx.Value(bufferKey{}).(*[]policy.UsageRow)
	if !found {
		return make([]policy.UsageRow, n)
	}
	if len(*buffer) < n {
		*buffer = make([]policy.UsageRow, n)
	}
	return (*buffer)[:n]
}
