package replication

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/cluster/ownership"
	"github.com/murmurate/murmurate/internal/overload"
	"github.com/murmurate/murmurate/internal/timing/tick"
)

// env is what a Driver shares with all of its parts. The package comment says how they use system.
type env struct {
	o      Options
	log    *slog.Logger
	system cluster.System
	meter  meter
	scale  Scale
	parent parent

	ctx     context.Context // ends with Close
	running cluster.Group

	// Checks read these without the lock.
	view      atomic.Pointer[cluster.View]
	published atomic.Pointer[routing] // nil until there is a machine

	// mu guards self, and the fields of the Driver and of its parts, unless their comments say otherwise.
	mu sync.Mutex
	// self is this process. It is set from the first view, and stays zero on a client.
	self ownership.Process
}

// parent is all that a part may ask of its Driver. Only the Driver steps the machine.
type parent interface {
	update(change func()) bool
	hasMachineLocked() bool
	postLocked(ownership.Event)
	authorityLocked() *routing
}

// meter is what the driver needs of a [overload.Meter].
type meter interface {
	Load() overload.Load
	Refresh() overload.Load
	Expect(time.Duration)
	NotePeerDelay(time.Duration)
}

// newEnv returns the env for a Driver. The goroutines of its parts run until ctx ends.
func newEnv(ctx context.Context, o Options, p parent) *env {
	e := &env{o: o, log: o.Logger, parent: p, ctx: ctx}
	if s := o.Simulation; s != nil {
		e.system = s.System
		e.meter = idleMeter{}
		e.scale = s.Scale
	} else {
		e.system = cluster.NewSystem(o.Clock)
		e.meter = o.Meter
		e.scale = fullScale
	}
	e.running = e.system.NewGroup()
	return e
}

func (e *env) now() ownership.Time { return ownership.Time(e.system.Now().Mono) }

// lastTickWithin returns the last tick that is at most d away. A node does all of its periodic work at
// ticks, so that it wakes up less often.
func (e *env) lastTickWithin(d time.Duration) ownership.Time {
	return (e.now() + d).Truncate(tick.Length)
}

// deadlineIn returns the deadline for a message that may take d.
func (e *env) deadlineIn(d time.Duration) time.Time { return e.system.TimeAt(int64(e.now() + d)) }
