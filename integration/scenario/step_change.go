package scenario

import (
	"fmt"
	"slices"
	"time"
)

// change is a step that acts on one existing node.
type change struct {
	name string
	from []memberState // the states in which the step is valid
	do   func(*run, *member)
}

func parseStop(in *args) step {
	name := in.node("the node")
	stop := (*run).stop
	if text := in.option("grace", ""); text != "" {
		grace := in.duration("grace", text)
		stop = func(r *run, m *member) { r.stopWithin(m, grace) }
	}
	return &change{name, []memberState{running}, stop}
}

func parseKill(in *args) step {
	silent := in.flag("silent")
	return &change{in.node("the node"), []memberState{running, paused}, func(r *run, m *member) { r.kill(m, silent) }}
}

func parseRestart(in *args) step {
	restart := (*run).restart
	if in.flag("moved") {
		restart = func(r *run, m *member) {
			r.nodes.Move(m.name)
			r.restart(m)
		}
	}
	return &change{in.node("the node"), []memberState{killed, stopped}, restart}
}

func parsePause(in *args) step {
	return &change{in.node("the node"), []memberState{running}, (*run).pause}
}

func parseResume(in *args) step {
	return &change{in.node("the node"), []memberState{paused}, (*run).resume}
}

func parseClock(in *args) step {
	back := in.flag("back")
	name := in.node("the node")
	by := in.duration("the step", in.argument("the step"))
	if back {
		by = -by
	}
	return &change{name, []memberState{running, paused}, func(r *run, m *member) { r.stepClock(m, by) }}
}

var stateNames = map[memberState]string{running: "runs", paused: "is paused", killed: "was killed", stopped: "has left"}

func (c *change) run(r *run) (answer, error) {
	r.mu.Lock()
	m := r.members[c.name]
	r.mu.Unlock()
	if m == nil {
		return nil, fmt.Errorf("there is no node %s", c.name)
	}
	if !slices.Contains(c.from, m.state) { // only this goroutine changes it
		return nil, fmt.Errorf("%s %s", m.name, stateNames[m.state])
	}
	c.do(r, m)
	return nil, nil
}

// stop shuts a node down gracefully. Like a server, it takes no new checks, finishes those in
// flight, and leaves.
func (r *run) stop(m *member) {
	r.beginLeave(m)
	r.nodes.Stop(m.name)
	r.endLeave()
}

// stopWithin kills a node that takes longer than grace to leave.
func (r *run) stopWithin(m *member, grace time.Duration) {
	r.beginLeave(m)
	if !r.nodes.StopWithin(m.name, grace) {
		r.mu.Lock()
		m.state = killed
		m.leftUnnoticed = true
		if m.owner() && !r.cluster.Disks {
			r.health.noteExit(m)
		}
		r.mu.Unlock()
	}
	r.endLeave()
}

// beginLeave stops sending checks through m, and waits for those in flight.
func (r *run) beginLeave(m *member) {
	r.mu.Lock()
	m.state = stopped
	m.leftUnnoticed = r.health.mayDisagree()
	r.health.changing++
	r.health.noteChange(true)
	r.mu.Unlock()
	m.busy.Wait()
}

// endLeave records that the leaving node has ended.
func (r *run) endLeave() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.health.changing--
	r.health.noteChange(true)
}

func (r *run) kill(m *member, silent bool) {
	r.mu.Lock()
	if m.owner() && !silent && !r.cluster.Disks {
		r.health.noteExit(m)
	}
	r.health.kills++
	m.state = killed
	m.interruptions++
	r.health.noteChange(false)
	r.mu.Unlock()
	if silent {
		r.nodes.PowerOff(m.name)
	} else {
		r.nodes.Kill(m.name)
	}
}

func (r *run) restart(m *member) {
	r.mu.Lock()
	r.beginStart(m, false)
	r.mu.Unlock()
	r.endStart(m, r.nodes.Restart(m.name))
}

func (r *run) pause(m *member) {
	r.mu.Lock()
	m.state = paused
	m.interruptions++
	r.health.noteChange(false)
	r.mu.Unlock()
	r.nodes.Pause(m.name)
}

func (r *run) resume(m *member) {
	r.nodes.Resume(m.name)
	r.mu.Lock()
	defer r.mu.Unlock()
	m.state = running
	m.interruptions++
	r.health.noteChange(false)
}

// stepClock steps m's wall clock. That ends no healthy period, because limits must hold whatever
// the clocks do.
func (r *run) stepClock(m *member, by time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.health.stepped.IsZero() {
		r.health.stepped = time.Now()
	}
	r.nodes.StepClock(m.name, by)
}
