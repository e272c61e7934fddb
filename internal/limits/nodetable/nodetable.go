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
