package load

import (
	"runtime"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// probeInterval is the time between two measurements of the scheduling delay.
	probeInterval = 100 * time.Millisecond
	// A pause of the whole process counts as a delay if it begins within pauseMemory of another, as under
	// a CPU quota. It counts as at most maxPause. A single pause says nothing about the time after it.
	pauseMemory = 2 * time.Second
	maxPause    = 4 * MinDelay
	// turnMemory is how long the queue counts as ForCPU after a turn. A flood comes in waves.
	turnMemory = 2 * time.Second
)

// Meter measures a node's Load. It is safe for concurrent use, and the zero value is ready for use.
type Meter struct {
	// Checks read these without the lock.
	delay, peerDelay peak
	inTurns          atomic.Bool
	fullWindows      atomic.Int32

	mu sync.Mutex
	// probeAt is when the next probe should begin. It is zero unless Run is active.
	probeAt time.Time
	// probingSince and pollingSince are when the waits in progress began, or zero.
	probingSince, pollingSince time.Time
	// resumedAt is when the latest pause of the process ended.
	resumedAt time.Time
	lastTurn  time.Time
}

// Load returns the result of the measurements so far. It reads no clock and takes no lock.
func (m *Meter) Load() Load {
	l := Load{Delay: m.delay.get(), PeerDelay: m.peerDelay.get()}
	switch {
	case m.inTurns.Load():
		l.Queue = ForCPU
	case m.fullWindows.Load() > 0:
		l.Queue = ForOwners
	}
	return l
}

// Refresh is like Load, but includes the measurements in progress. Call it before judging a peer:
// when a load begins, a timeout can expire while the first probe still waits for a processor.
func (m *Meter) Refresh() Load {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.refreshLocked(time.Now())
	return m.Load()
}

func (m *Meter) refreshLocked(now time.Time) {
	probeIsDue := !m.probeAt.IsZero() && !now.Before(m.probeAt)
	if probeIsDue && m.probingSince.IsZero() {
		// The process may have been paused until now. From here on it runs, and only the probe does not.
		m.probingSince = now
		m.notePauseLocked(m.probeAt, now)
	}

	for _, since := range [...]time.Time{m.probingSince, m.pollingSince} {
		if !since.IsZero() {
			m.delay.note(now, now.Sub(since))
		}
	}
	m.delay.decay(now)
	m.peerDelay.decay(now)
	if m.inTurns.Load() && now.Sub(m.lastTurn) >= turnMemory {
		m.inTurns.Store(false)
	}
}

// notePauseLocked records that the process has shown no sign of running between two times.
func (m *Meter) notePauseLocked(from, to time.Time) {
	pause := to.Sub(from)
	if pause < MinDelay {
		return
	}
	if from.Sub(m.resumedAt) < pauseMemory {
		m.delay.note(to, min(pause, maxPause))
	}
	m.resumedAt = to
}

// Probe measures the scheduling delay once, and returns the load. It is for a process that does not call
// [Meter.Run]. late is by how much the timer that has woken the caller was late, as it is after a pause.
func (m *Meter) Probe(late time.Duration) Load {
	began := time.Now()
	runtime.Gosched()

	m.mu.Lock()
	defer m.mu.Unlock()
	now := time.Now()
	m.refreshLocked(now)
	m.delay.note(now, max(now.Sub(began), min(late, maxPause)))
	return m.Load()
}

// Run measures the scheduling delay until stop is closed.
func (m *Meter) Run(stop <-chan struct{}) {
	// A goroutine that a timer wakes goes ahead of the others, so a late timer would show little of the
	// delay. One that yields waits behind them, as the reader of a socket does.
	m.run(stop, runtime.Gosched)
}

func (m *Meter) run(stop <-chan struct{}, yield func()) {
	timer := time.NewTimer(probeInterval)
	defer timer.Stop()
	for {
		m.endProbe(time.Now().Add(probeInterval))
		timer.Reset(probeInterval)

		select {
		case <-stop:
			m.endProbe(time.Time{})
			return
		case <-timer.C:
		}
		m.Refresh() // begins the probe
		yield()
	}
}

// endProbe records the probe in progress, if there is one, and when the next is due.
func (m *Meter) endProbe(next time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.refreshLocked(time.Now())
	m.probingSince = time.Time{}
	m.probeAt = next
}

// TimePoll runs poll, which waits until the runtime has noticed all ready sockets, and counts its duration
// as a delay. With thousands of ready sockets, that is longer than a probe shows. Calls must not overlap.
func (m *Meter) TimePoll(poll func()) {
	m.mu.Lock()
	m.pollingSince = time.Now()
	m.mu.Unlock()

	poll()

	m.mu.Lock()
	defer m.mu.Unlock()
	m.refreshLocked(time.Now())
	m.pollingSince = time.Time{}
}

// NotePeerDelay records the [Load.Delay] of another owner.
func (m *Meter) NotePeerDelay(delay time.Duration) {
	if delay < MinDelay {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.peerDelay.note(time.Now(), delay)
}

// NoteTurn records that checks have to wait for a turn on the processor.
func (m *Meter) NoteTurn() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.lastTurn = time.Now()
	m.inTurns.Store(true)
}

// AddFullWindows changes the number of windows in which checks wait for other calls to end.
func (m *Meter) AddFullWindows(delta int32) { m.fullWindows.Add(delta) }
