package overload

import "time"

// minLaneLimit is how many calls a lane may have in flight, however slow they are.
const minLaneLimit = 32

// lane holds the calls of a window that depend on the same nodes. The window's lock guards it.
type lane struct {
	window   *window
	inFlight int
	waiting  fairQueue

	// limit bounds inFlight. It grows while the lane's calls are quick, and shrinks when they come close to
	// their deadline, as when an owner has little CPU or many nodes call it at once.
	limit int
	// reductions counts how often limit was reduced.
	reductions int

	// failing is set if the latest calls that ended got no answer.
	failing bool
	// quietSince is since when the lane has been expecting an answer. It is valid only while checks wait.
	quietSince time.Time
}

// hasRoom reports whether more calls may start. A lane may hold only as much as is still free in the
// window. So the calls for a silent owner leave half of the window to others, and those for two owners
// about a third. Network switches divide their buffers in this way, under the name dynamic threshold.
func (l *lane) hasRoom() bool {
	free := l.window.size - l.window.inFlight
	return l.inFlight < min(free, l.limit)
}

// start counts calls as in flight.
func (l *lane) start(calls int) Permit {
	l.inFlight += calls
	l.window.inFlight += calls
	l.window.permits++
	return Permit{lane: l, calls: calls, reductions: l.reductions}
}

// startNext starts the calls of one waiter.
func (l *lane) startNext(now time.Time) {
	if l.inFlight == 0 && !l.failing {
		l.quietSince = now // it has waited for other lanes, and not for an answer
	}

	var w *waiter
	if l.failing {
		// The call will probably take its whole deadline. The oldest waiter has nearly waited that long
		// already, and is about to get its failure mode.
		w = l.waiting.popNewest()
	} else {
		w = l.waiting.popOldest()
	}
	w.permit = l.start(w.demand.calls)
	w.permit.started = now
	w.wake()
}

// resetIfIdle restores the initial limit of a lane that has no calls.
func (l *lane) resetIfIdle() {
	if l.inFlight == 0 && l.waiting.empty() {
		l.limit = l.window.initialLimit
	}
}

// adapt changes the limit of a lane with waiters, when the calls of p end.
func (l *lane) adapt(p *Permit, now time.Time) {
	slowAfter := l.window.slowAfter
	timed := !p.started.IsZero()
	took := now.Sub(p.started)
	slow := l.failing || (timed && took > slowAfter)

	switch {
	case p.reductions != l.reductions:
		// These calls began under a higher limit, and say nothing about the current one.
	case slow:
		l.limit = max(min(l.limit, l.inFlight)/2, minLaneLimit)
		l.reductions++
	case timed && took < slowAfter/2:
		l.limit = min(l.limit+p.calls, l.window.size) // which at most doubles it in a round trip
	}
}
