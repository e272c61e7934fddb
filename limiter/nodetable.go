package limiter

// NewNodeTable is like [NewTable], but adds the options that a node sets whatever its configuration.
//
// Those decide what a full table does, how logs are stored, and what an encoded state contains. So tests,
// simulators and benchmarks get their tables here too.
//
// A node also gives each charge a [Charge.Group]. A benchmark must do so too, because a
// counter without one sends every take in its shard down a slower path.
func NewNodeTable(o TableOptions) *Table {
	o.Forget = true
	return NewTable(o)
}
