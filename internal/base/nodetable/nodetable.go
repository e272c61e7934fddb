// Package nodetable creates counter tables in the mode that nodes run.
//
// The mode decides what a full table does, how logs are stored, and what an encoded state contains.
// So tests, simulators and benchmarks also get their tables here. A test in the root package lists
// the files that may call [limiter.NewTable] themselves.
package nodetable

import "github.com/murmurate/murmurate/limiter"

// New is like [limiter.NewTable], but adds the options that a node sets whatever its configuration.
//
// A node also gives each charge a [limiter.Charge.Group]. A benchmark must do so too, because a
// counter without one sends every take in its shard down a slower path.
func New(o limiter.TableOptions) *limiter.Table {
	o.Forget = true
	return limiter.NewTable(o)
}
