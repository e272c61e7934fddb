package cluster

import (
	"time"

	"github.com/murmurate/murmurate/internal/cluster/base"
	"github.com/murmurate/murmurate/limiter"
)

// Clock is the time of the node that decides. One monotonic reading gives
// both halves of an Instant: Mono never steps, and Wall follows the wall
// clock by running at most 1/1000 fast or slow, so that a step of the wall
// clock neither closes nor reopens a window. A [Custody] sets Wall to the
// cluster's time if the two differ by more than a second.
type Clock base.Clock

// NewClock starts at the wall clock's time.
func NewClock() *Clock { return (*Clock)(base.NewClock()) }

// NewClockBy starts at the machine's time, and follows wall from then on.
func NewClockBy(wall func() time.Time) *Clock { return (*Clock)(base.NewClockBy(wall)) }

// NewClockFrom starts at wall's time, and follows it.
func NewClockFrom(wall func() time.Time) *Clock { return (*Clock)(base.NewClockFrom(wall)) }

// Now reads the clock.
func (c *Clock) Now() limiter.Instant { return c.impl().Now() }

func (c *Clock) impl() *base.Clock { return (*base.Clock)(c) }
