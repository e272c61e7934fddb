package ownershipsim

import (
	"fmt"
	"io"
	"time"

	"github.com/murmurate/murmurate/cluster/ownership"
)

// Change is what happens to a healthy cluster at the start of an explored run.
type Change string

// The changes that Explore starts from.
const (
	Join    Change = "join"
	Leave   Change = "leave"
	Crash   Change = "crash"
	Isolate Change = "isolate"
)

// Situation is a healthy cluster and a change to one of its hosts.
type Situation struct {
	Size   int
	Disks  bool
	Change Change
	Host   int
}

// Fault is what can happen as a message arrives.
type Fault string

// The faults that Explore tries.
const (
	// Late has the message arrive two leases late, which is as good as lost.
	Late Fault = "late"
	// KillSender ends the sender for good, and its undelivered ordered messages too.
	KillSender Fault = "kill sender"
	// RestartReceiver kills the receiver first, and starts it again at once.
	RestartReceiver Fault = "restart receiver"
	// IsolateReceiver cuts the receiver off for two leases, just after the message.
	IsolateReceiver Fault = "isolate receiver"
)

var allFaults = [...]Fault{Late, KillSender, RestartReceiver, IsolateReceiver}

// Injection is a fault at the n-th message of a run, heartbeats aside.
type Injection struct {
	Message int
	Fault   Fault
}

const (
	// faultLasts is two default leases.
	faultLasts = 600 * time.Millisecond
	// exploredFor is how long after the change faults are injected.
	exploredFor = time.Second
)

// Explore plays every run of s with at most depth faults, each at any message of the
// first second. It returns the number of runs and the first breach.
func Explore(s Situation, depth int) (runs int, err error) {
	var visit func(injections []Injection) error
	visit = func(injections []Injection) error {
		runs++
		w, messages := Play(s, injections, nil)
		if w.err != nil {
			return fmt.Errorf("%+v with %+v: %w", s, injections, w.err)
		}
		first := 0
		if n := len(injections); n > 0 {
			first = injections[n-1].Message + 1
		}
		for m := first; m < messages && len(injections) < depth; m++ {
			for _, f := range allFaults {
				if err := visit(append(injections, Injection{m, f})); err != nil {
					return err
				}
			}
		}
		return nil
	}
	err = visit(nil)
	return runs, err
}

// Play plays one run, and returns how many messages could have had a fault.
func Play(s Situation, injections []Injection, trace io.Writer) (w *World, messages int) {
	w = NewWorld(Options{Partitions: 2, Timing: quickTiming, Latency: time.Millisecond, Disks: s.Disks, DiskLatency: time.Millisecond, Trace: trace})
	h := w.Form(s.Size)[s.Host]
	w.Load(exploredFor+faultLasts, 10*time.Millisecond)
	w.intercept = func(p *packet) (consumed bool) {
		messages++
		if len(injections) == 0 || injections[0].Message != messages-1 {
			return false
		}
		fault := injections[0].Fault
		injections = injections[1:]
		return w.inject(fault, p)
	}
	switch s.Change {
	case Join:
		w.Start("", "")
	case Leave:
		h.Leave(exploredFor + faultLasts)
	case Crash:
		h.Kill(true)
	case Isolate:
		w.isolate(h)
	}
	w.Run(exploredFor)
	w.intercept = nil
	w.Run(faultLasts)
	w.Recover()
	return w, messages
}

func (w *World) inject(f Fault, p *packet) (consumed bool) {
	w.trace("INJECT %s at %s > %s %s", f, p.from.Name, p.to.Name, describe(p.message.Body))
	switch f {
	case Late:
		if p.ordered() {
			p.from.streams[p.to].heldUntil = w.now + faultLasts
		} else {
			w.after(faultLasts, p.to, func() { p.to.receive(p) })
		}
		return true
	case KillSender:
		w.after(0, p.from, func() {
			p.from.Kill(true)
			for _, s := range p.from.streams {
				s.waiting = nil
			}
		})
	case RestartReceiver:
		w.restartAfter(p.to.Host, time.Millisecond, true)
		return true
	case IsolateReceiver:
		w.isolate(p.to.Host)
	}
	return false
}

// isolate cuts h off until the next heal, and has it spend all that it may meanwhile.
func (w *World) isolate(h *Host) {
	w.Split(h)
	w.after(faultLasts-time.Millisecond, nil, func() {
		w.Take(ownership.Conserved, keysPerClass-1, Limit, w.Running()...)
		w.Heal()
	})
}
