package limiter

// NewNodeTable is like [limiter.NewTable], but adds the options that a node sets whatever its configuration.
//
// A node also gives each charge a [limiter.Charge.Group]. A benchmark must do so too, because a
// counter without one sends every take in its shard down a slower path.
func NewNodeTable(o TableOptions) *Table {
	o.Forget = true
	return NewTable(o)
}
