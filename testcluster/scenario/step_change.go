package scenario

import (
	"fmt"
	"slices"
	"time"

	"github.com/murmurate/murmurate/testcluster"
)

// change is what a scenario does to one node that runs or has run.
type change struct {
	name string
	from []memberState // in which it can be done
	do   func(*run, *member)
}

func parseStop(w *words) step {
	name, stop := w.node("the node"), (*run).stop
	if text := w.option("grace", ""); text != "" {
		grace := w.duration("grace", text)
		stop = func(r *run, m *member) { r.stopWithin(m, grace) }
	}
	return &change{name, []memberState{running}, stop}
}

func parseKill(w *words) step {
	end := (*testcluster.Cluster).Kill
	if w.flag("silent") {
		end = (*testcluster.Cluster).PowerOff
	}
	return &change{w.node("the node"), []memberState{running, paused}, func(r *run, m *member) { r.kill(m, end) }}
}

func parseRestart(w *words) step {
	restart := (*run).restart
	if w.flag("moved") {
		restart = func(r *run, m *member) {
			r.nodes.Move(m.name)
			r.restart(m)
		}
	}
	return &change{w.node("the node"), []memberState{killed, stopped}, restart}
}

func parsePause(w *words) step {
	return &change{w.node("the node"), []memberState{running}, (*run).pause}
}

func parseResume(w *words) step {
	return &change{w.node("the node"), []memberState{paused}, (*run).resume}
}

func parseClock(w *words) step {
	back := w.flag("back")
	name, by := w.node("the node"), w.duration("the step", w.argument("the step"))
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

// stop takes a node out gracefully: like a server, it takes no new checks,
// ends those it has, and leaves.
func (r *run) stop(m *member) {
	r.leave(m)
	r.nodes.Stop(m.name)
	r.left()
}

// stopWithin kills a node that takes longer than grace to leave.
func (r *run) stopWithin(m *member, grace time.Duration) {
	r.leave(m)
	if !r.nodes.StopWithin(m.name, grace) {
		r.mu.Lock()
		m.state, m.unheard = killed, true
		r.mu.Unlock()
	}
	r.left()
}

// leave notes that m takes no new checks, and waits for those that it has.
func (r *run) leave(m *member) {
	r.mu.Lock()
	m.state = stopped
	m.unheard = r.health.parted()
	r.health.changing++
	r.health.disturbed(true)
	r.mu.Unlock()
	m.busy.Wait()
}

// left notes that the last node that left has ended.
func (r *run) left() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.health.changing--
	r.health.disturbed(true)
}

func (r *run) kill(m *member, end func(*testcluster.Cluster, string)) {
	r.mu.Lock()
	m.state = killed
	m.restless++
	r.health.disturbed(false)
	r.mu.Unlock()
	end(r.nodes, m.name)
}

func (r *run) restart(m *member) {
	r.mu.Lock()
	r.begins(m, false)
	r.mu.Unlock()
	r.began(m, r.nodes.Restart(m.name))
}

func (r *run) pause(m *member) {
	r.mu.Lock()
	m.state = paused
	m.restless++
	r.health.disturbed(false)
	r.mu.Unlock()
	r.nodes.Pause(m.name)
}

func (r *run) resume(m *member) {
	r.nodes.Resume(m.name)
	r.mu.Lock()
	defer r.mu.Unlock()
	m.state = running
	m.restless++
	r.health.disturbed(false)
}

// stepClock ends no healthy spell: the limits hold whatever the clocks do.
func (r *run) stepClock(m *member, by time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.health.stepped.IsZero() {
		r.health.stepped = time.Now()
	}
	r.nodes.StepClock(m.name, by)
}
