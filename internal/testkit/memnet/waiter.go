package memnet

import "time"

// waiter admits one reader or writer at a time, and lets it sleep until it is woken. It uses
// only channels, so a goroutine that waits in it is durably blocked in the sense of
// testing/synctest.
type waiter struct {
	turn  chan struct{} // holds a token from enter to leave
	woken chan struct{} // holds a token after wake
	timer *time.Timer   // used by sleep; created on first use
}

func newWaiter() waiter {
	return waiter{turn: make(chan struct{}, 1), woken: make(chan struct{}, 1)}
}

// enter blocks until no other goroutine is between enter and leave.
func (w *waiter) enter() { w.turn <- struct{}{} }

// leave lets the next goroutine enter.
func (w *waiter) leave() { <-w.turn }

// wake ends the current or next sleep.
func (w *waiter) wake() {
	select {
	case w.woken <- struct{}{}:
	default:
	}
}

// sleep blocks until wake is called or the given time, unless that is zero.
func (w *waiter) sleep(until time.Time) {
	if until.IsZero() {
		<-w.woken
		return
	}
	if w.timer == nil {
		w.timer = time.NewTimer(time.Until(until))
	} else {
		w.timer.Reset(time.Until(until))
	}
	select {
	case <-w.woken:
	case <-w.timer.C:
	}
	w.timer.Stop()
}
