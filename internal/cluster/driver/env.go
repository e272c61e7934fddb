package driver

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"

	"github.com/murmurate/murmurate/internal/cluster/clustertypes"
	"github.com/murmurate/murmurate/internal/cluster/ownership"
)

// env is what a Driver shares with all of its parts.
type env struct {
	o       Options
	log     *slog.Logger
	parent  parent
	ctx     context.Context // ends with Close
	running sync.WaitGroup

	// Checks read these without the lock.
	view      atomic.Pointer[clustertypes.View]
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

func (e *env) now() ownership.Time { return ownership.Time(e.o.Clock.Now().Mono) }
