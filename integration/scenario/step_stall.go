package scenario

import (
	"time"

	"github.com/murmurate/murmurate/testcluster"
)

func parseStall(in *args) step {
	name := in.node("the node")
	d := in.duration("how long", in.argument("how long"))
	return &change{name, []memberState{running}, func(r *run, m *member) { r.stall(m, d) }}
}

// stall lets d pass. The invariants treat the node as paused meanwhile.
func (r *run) stall(m *member, d time.Duration) {
	set := func(state memberState) {
		r.mu.Lock()
		defer r.mu.Unlock()
		m.state = state
		m.interruptions++
		r.health.noteChange(false)
	}
	set(paused)
	r.nodes.Stall(m.name, d)
	r.sleep(d)
	set(running)
}

// longestThrottle is the longest stall of a throttled node that must break no connection.
const longestThrottle = 80 * time.Millisecond

func parseThrottle(in *args) step {
	name := in.node("the node")
	stopped := in.duration("how long", in.argument("how long"))
	period := in.duration("every", in.option("every", "0s"))
	if stopped > 0 && period <= stopped {
		in.errorf("every must be longer than the stall of %v, got %v", stopped, period)
	}
	return &change{name, []memberState{running}, func(r *run, m *member) { r.throttle(m, stopped, period) }}
}

func (r *run) throttle(m *member, stopped, period time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.nodes.Throttle(m.name, stopped, period)
	if r.health.throttled == nil {
		r.health.throttled = make(map[*testcluster.Node]bool)
	}
	r.health.throttled[m.node] = stopped > 0
	intact := r.health.intact
	r.health.noteChange(false)
	if stopped <= longestThrottle {
		r.health.intact = intact
	}
}
