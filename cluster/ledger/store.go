package ledger

import (
	"log/slog"

	"github.com/murmurate/murmurate/internal/base/uptime"
)

// Store is a node's disk.
type Store interface {
	// Load calls visit with the stored entries. A later entry replaces or deletes an earlier one with its
	// key. damaged says that entries have been lost since the last Write.
	Load(visit func(Entry)) (damaged bool, err error)
	// Write stores all entries or none, and returns once they would survive a power loss.
	Write(entries map[Key]Value) error
	// TimedOut records that a call has given up waiting for Write.
	TimedOut()

	// LoadState returns the parts that SaveState has stored under key, by name. These two keep the member
	// record, which says of which partitions the entries are complete copies. A record of release 0.3
	// is one part with an empty name.
	LoadState(key string) (parts map[string][]byte, err error)
	// SaveState replaces all of the given parts or none, and keeps the others. A nil part is deleted.
	SaveState(key string, parts map[string][]byte) error
}

// Directory is the [Store] in a node's data directory. Package store implements it.
type Directory interface {
	Store
	// Syncs returns the number of writes so far.
	Syncs() int64
	// Uptime returns the running time of the directory. It is called after Load.
	Uptime() uptime.Log
	// RanEarlierRelease reports whether a release up to 0.7 was the last to store that time. It is called after Load.
	RanEarlierRelease() bool
	// Loss describes the data that a recent start found damaged or missing, or returns nil.
	Loss() error
	// ClearLoss ends that report.
	ClearLoss()
	// CompactSoon rewrites the files in the background, without the records that are deleted by now.
	CompactSoon()
	// Close ends the background work. It does not close the journal.
	Close()
}

// DirectoryOptions configures a [Directory]. All fields are required.
type DirectoryOptions struct {
	Logger *slog.Logger
	// Now returns the time that ends periods, in Unix ns.
	Now func() int64
}
