package ledger

import "log/slog"

// Directory is the [Store] in a node's data directory. Package journal implements it.
type Directory interface {
	Store
	// Syncs returns the number of writes so far.
	Syncs() int64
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

// IsVersion reports whether a stored entry is part of the version of a partition's book.
func IsVersion(key Key) bool { return key.Algorithm == kindHead || key.Algorithm == kindAncestors }

// IsPrivate reports whether a stored entry is of a kind that only the ledger can interpret.
func IsPrivate(key Key) bool { return key.Algorithm >= kindReceipt }
