package limiter

// FlushOptions describes one collection of changes.
type FlushOptions struct {
	// Visit receives the changes of each open partition. If it is nil, they are discarded.
	Visit func(partition int, state []byte)
	// TakesEdits reports whether all receivers of a partition's changes can apply edits, and will get
	// them once and in order. Otherwise, or if it is nil, changed lists and values are sent whole.
	// It is called with a lock of the table held.
	TakesEdits func(partition int) bool
	// Closes makes this the last flush of Partition, which is closed in the same step. The changes
	// of other partitions may stay pending.
	Closes    bool
	Partition int
}
