package transport

import (
	"sync"
	"time"

	"github.com/murmurate/murmurate/internal/timing/tick"
)

// A process detects its own stalls (a signal, a debugger, a frozen container, a starved machine)
// by a periodic tick, the beat, that comes late.
const (
	beatEvery = tick.Length / 2
	// lateBeat is the gap between two beats that indicates a stall.
	lateBeat = 50 * time.Millisecond
	// stallGrace is how long after a stall a read may still return bytes that arrived during it.
	stallGrace = 10 * time.Millisecond

	// After idleAfter without a call, the beat slows to idleBeatEvery, because waking up for it
	// would be half of an idle node's CPU time. Shorter stalls can then go unnoticed, so at
	// worst the next call is decided after its deadline.
	idleAfter     = 10 * time.Second
	idleBeatEvery = 4 * tick.Length
)

// stallWatch records the last stall of this process. A blocked reader cannot detect one itself:
// when it resumes, the bytes seem to have just arrived. The beat runs while there is at least
// one reader.
type stallWatch struct {
	clock   clock
	beating sync.WaitGroup

	mu      sync.Mutex
	readers int
	stop    chan struct{} // ends the beat
	timer   *time.Timer
	beat    time.Duration // the time of the last beat
	// lastCall is when calls last arrived. idle is set while the beat is slow.
	lastCall time.Duration
	idle     bool
	// from and to are the beats before and after the last stall.
	from, to time.Duration
}

func newStallWatch(c clock) *stallWatch { return &stallWatch{clock: c, to: -stallGrace} }

// addReader registers a connection's reader. The first one starts the beat.
func (w *stallWatch) addReader() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.readers++
	if w.readers == 1 {
		w.beat = w.clock.now()
		w.stop = make(chan struct{})
		w.timer = time.NewTimer(tick.Until(beatEvery))
		w.lastCall = w.beat
		w.idle = false
		timer := w.timer
		stop := w.stop
		w.beating.Go(func() { w.run(timer, stop) })
	}
}

// removeReader unregisters a connection's reader. The last one stops the beat.
func (w *stallWatch) removeReader() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.readers--
	if w.readers == 0 {
		close(w.stop)
	}
}

func (w *stallWatch) run(timer *time.Timer, stop <-chan struct{}) {
	defer timer.Stop()
	for {
		select {
		case <-timer.C:
			w.beatAndRepeat(timer)
		case <-stop:
			return
		}
	}
}

// beatAndRepeat records a beat, and sets the timer for the next. That is later if the server is idle.
func (w *stallWatch) beatAndRepeat(timer *time.Timer) {
	w.mu.Lock()
	defer w.mu.Unlock()
	now := w.clock.now()
	w.noteBeat(now)
	w.idle = now-w.lastCall >= idleAfter
	if w.idle {
		timer.Reset(tick.Until(idleBeatEvery))
	} else {
		timer.Reset(tick.Until(beatEvery))
	}
}

// noteCall records that calls have arrived, and returns a slow beat to full speed. The caller
// must have called addReader.
func (w *stallWatch) noteCall(now time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.lastCall = now
	if w.idle {
		w.noteBeat(now)
		w.idle = false
		w.timer.Reset(tick.Until(beatEvery))
	}
}

// noteBeat records that the process is running at now. If the previous beat was too long ago, it
// records the gap as a stall.
func (w *stallWatch) noteBeat(now time.Duration) {
	if w.overdue(now) {
		w.from = w.beat
		w.to = now
	}
	w.beat = now
}

// overdue reports whether the process must have stalled since the last beat.
func (w *stallWatch) overdue(now time.Duration) bool {
	if w.idle {
		return now-w.beat >= lateBeat+idleBeatEvery-beatEvery
	}
	return now-w.beat >= lateBeat
}

// earliest returns the start of the stall during which bytes read at now may have arrived, or
// now if there was none.
func (w *stallWatch) earliest(now time.Duration) time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	switch {
	case w.overdue(now): // a stop that the next beat will find
		return w.beat
	case now-w.to < stallGrace:
		return w.from
	}
	return now
}
