package resources

import (
	"math"

	"github.com/murmurate/murmurate/limiter"
)

const (
	// baseBytes is reserved for the runtime, connections and garbage.
	baseBytes = 20 << 20
	// bytesPerKey covers a counter in each of a node's three tables: its own
	// keys, replicas and fallback shares. Log blocks and receipts are larger
	// than counters, but the three tables are rarely full together. A third of it is for
	// the reserves with which a flooded table exceeds its bound.
	bytesPerKey = 384
	// bytesPerDurableKey covers three durable counters of 200 bytes, in the table and the
	// journal. A node has one as the owner and one as a standby, and 1.5 times as many
	// when one of three nodes is down.
	bytesPerDurableKey = 600
	// minTableBytes keeps a node usable under a limit that is too low.
	minTableBytes = 3 << 20
)

// Memory is a memory limit in bytes.
type Memory int64

// Keys returns the largest limiter.max_keys that fits. durable says whether the node has a data
// directory, so that any key may be a durable counter.
func (m Memory) Keys(durable bool) int64 {
	if durable {
		return m.tableBytes() / bytesPerDurableKey
	}
	return m.tableBytes() / bytesPerKey
}

// DefaultMaxKeys returns the default for limiter.max_keys.
func (m Memory) DefaultMaxKeys(durable bool) int {
	return int(min(m.Keys(durable), limiter.DefaultMaxKeys))
}

// tableBytes is bounded by the address space too, of which a 32-bit process can count on 2 GiB.
func (m Memory) tableBytes() int64 { return max(min(int64(m), math.MaxInt)-baseBytes, minTableBytes) }
