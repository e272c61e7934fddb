package budget

import (
	"errors"
	"log/slog"
	"math"
	"sync/atomic"
	"time"

	"github.com/murmurate/murmurate/internal/base/logsample"
)

const (
	// Small is the size up to which a request or a response is not counted.
	Small = 4 << 10

	// minMemory keeps the largest request possible under a memory limit that is too low.
	minMemory = 48 << 20
	// maxPart bounds transfers and work on a node with a high memory limit, or none.
	maxPart = 1 << 30

	// A node builds one list of each kind at a time for every memoryPerBuild of its limit, within these bounds.
	// The longest lists take about a quarter of that.
	memoryPerBuild       = 64 << 20
	minBuilds, maxBuilds = 2, 16
)

// ErrFull is the error of a request for which there is no memory. Clients look for its ending.
var ErrFull = errors.New("the node has no memory left for requests: retry, send smaller requests, or raise its memory limit; nothing was charged")

// Budget is the memory for the clients of one node. It is safe for concurrent use.
type Budget struct {
	connections, transfers pool
	work                   workQueue    // guarded by transfers.mu
	bulkBatches            atomic.Int32 // in progress
	builds                 buildTurns

	log      *slog.Logger
	warnings logsample.Sampler[string]
}

// New returns the budget of a process with the given memory limit in bytes. Connections get a third of
// that limit, transfers a fifth and work a tenth, so the budget grows with the one limit that an operator sets.
func New(memory int64, log *slog.Logger) *Budget {
	memory = max(memory, minMemory)
	b := &Budget{log: log}
	b.connections = newPool(b, "connections", memory/3, connectionGrace)
	b.transfers = newPool(b, "transfers", min(memory/5, maxPart), transferGrace)
	b.work.limit = min(memory/10, maxPart)
	b.builds.each = int(min(max(memory/memoryPerBuild, minBuilds), maxBuilds))
	b.builds.byKind = make(map[string]chan struct{})
	return b
}

// OrDefault returns b or, if that is nil, a budget for a process without a memory limit.
func OrDefault(b *Budget) *Budget {
	if b == nil {
		return New(math.MaxInt64, slog.New(slog.DiscardHandler))
	}
	return b
}

// Usage describes the connections or the transfers of a Budget.
type Usage struct {
	Part  string
	Bytes int64
	// Dropped counts the connections or requests that were evicted or refused.
	Dropped uint64
}

// Usage returns the current state of the connections and of the transfers.
func (b *Budget) Usage() [2]Usage { return [2]Usage{b.connections.usage(), b.transfers.usage()} }

// TransferLimit returns how many bytes all holds may have together.
func (b *Budget) TransferLimit() int64 { return b.transfers.limit }

func (b *Budget) warn(p *pool) {
	if skipped, due := b.warnings.Due(p.name, time.Now()); due {
		b.log.Warn("the memory for clients is used up: dropping those that are idle or stalled; raise the memory limit to allow more",
			"part", p.name, "bytes", p.limit, "more_since_last_line", skipped)
	}
}
