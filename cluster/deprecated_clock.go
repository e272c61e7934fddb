package cluster

import (
	"time"

	"github.com/murmurate/murmurate/internal/cluster/clustertypes"
	"github.com/murmurate/murmurate/limiter"
)

// Clock is a node's time source. One monotonic reading gives both parts of an Instant. Mono never
// steps. Wall follows the wall clock by running at most 1/1000 fast or slow, so a step of the wall
// clock neither closes nor reopens a window. A [Custody] sets Wall to the cluster's time if the
// two differ by more than a second.
//
// Deprecated: Use murmurate.Start, with Options.WallClock to replace the time.
type Clock clustertypes.Clock

// NewClock returns a Clock that follows the machine's wall clock.
//
// Deprecated: Use murmurate.Start, with Options.WallClock to replace the time.
func NewClock() *Clock { return (*Clock)(clustertypes.NewClock()) }

// NewClockBy returns a Clock that starts at the machine's time, and then follows wall.
//
// Deprecated: Use murmurate.Start, with Options.WallClock to replace the time.
func NewClockBy(wall func() time.Time) *Clock { return (*Clock)(clustertypes.NewClockBy(wall)) }

// NewClockFrom returns a Clock that starts at wall's time, and follows it.
//
// Deprecated: Use murmurate.Start, with Options.WallClock to replace the time.
func NewClockFrom(wall func() time.Time) *Clock { return (*Clock)(clustertypes.NewClockFrom(wall)) }

// Now reads the clock.
func (c *Clock) Now() limiter.Instant { return c.impl().Now() }

func (c *Clock) impl() *clustertypes.Clock { return (*clustertypes.Clock)(c) }
