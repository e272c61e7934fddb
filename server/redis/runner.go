package redis

import (
	"sync"
	"time"

	"github.com/murmurate/murmurate/internal/node/peercall"
	"github.com/murmurate/murmurate/limiter/keyspace"
)

func init() {
	keyspace.NewRunner = func() keyspace.Runner {
		return &runner{scripts: newScriptCache(), turn: make(chan struct{}, 1)}
	}
}

// runner implements keyspace.Runner.
type runner struct {
	scripts *scriptCache
	// turn is full during a slow run, so that those take at most one core.
	turn chan struct{}
}

// Serve shares the scripts with other nodes. The node calls it when it starts.
func (r *runner) Serve(calls *peercall.Exchange) { r.scripts.Serve(calls) }

var machines = sync.Pool{New: func() any { return new(machine) }}

func (r *runner) Run(p *keyspace.Program, within time.Duration) (finished bool) {
	m := machines.Get().(*machine)
	defer m.release()
	m.load(p, r.scripts)
	if within == 0 {
		return len(m.sources) == 0 && m.run(time.Time{})
	}
	deadline := time.Now().Add(within)
	// A program that only had to be compiled does not wait for slow ones. Another call may have
	// compiled its scripts since the quick run.
	m.compile()
	if len(m.attached) > 0 && m.run(time.Time{}) {
		return true
	}
	select {
	case r.turn <- struct{}{}:
		defer func() { <-r.turn }()
		return m.run(deadline)
	case <-time.After(time.Until(deadline)):
		return false
	}
}
