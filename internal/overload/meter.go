package overload

import (
	"runtime"
	"runtime/metrics"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// meterProbeInterval is the least time between two measurements of the scheduling delay.
	// It is a little under two heartbeats.
	meterProbeInterval = 90 * time.Millisecond
	// A pause of the whole process counts as a delay if it begins within pauseMemory of another, as under
	// a CPU quota. It counts as at most maxPause. A single pause says nothing about the time after it.
	pauseMemory = 2 * time.Second
	maxPause    = 4 * MinDelay
	// turnMemory is how long the queue counts as ForCPU after a turn. A flood comes in waves.
	turnMemory = 2 * time.Second
)

// Meter measures a node's Load. It is safe for concurrent use, and the zero value is ready for use.
//
// It sets no timer while the node is idle, because waking up is most of what such a node costs.
// [Meter.Refresh] begins the probes then, so a node must call that whenever it wakes up for its peers.
type Meter struct {
	// Checks read these without the lock.
	delay, peerDelay peak
	inTurns          atomic.Bool
	fullWindows      atomic.Int32

	mu sync.Mutex
	// probe tells Run to make a probe. It is nil unless Run is active.
	probe chan struct{}
	// anyRunnable reports whether a goroutine waits for a processor. Run sets it.
	anyRunnable func() bool
	// probedAt is when the latest probe began, or was found to be needless.
	probedAt time.Time
	// expectedAt and ownTimerAt are when the timers of Expect and of Run are due, or zero.
	expectedAt, ownTimerAt time.Time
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

// Refresh is like Load, but includes the measurements in progress, and begins another if one is due. Call it
// before judging a peer: when a load begins, a timeout can expire while the first probe still waits for a processor.
func (m *Meter) Refresh() Load {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.refreshLocked(time.Now())
	return m.Load()
}

func (m *Meter) refreshLocked(now time.Time) {
	for _, due := range [...]*time.Time{&m.expectedAt, &m.ownTimerAt} {
		if !due.IsZero() && !now.Before(*due) {
			m.notePauseLocked(*due, now)
			*due = time.Time{}
		}
	}

	probeIsDue := m.probingSince.IsZero() && now.Sub(m.probedAt) >= meterProbeInterval
	if probeIsDue && m.probe != nil {
		m.probedAt = now
		if m.mayBeDelayedLocked(now) {
			m.probingSince = now
			m.probe <- struct{}{} // it has room, because the previous probe has ended
		}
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

// mayBeDelayedLocked reports whether a probe could find a delay. Other probes are skipped, because each wakes up threads.
func (m *Meter) mayBeDelayedLocked(now time.Time) bool {
	wasPaused := now.Sub(m.resumedAt) < pauseMemory
	return wasPaused || !m.Load().Idle() || m.anyRunnable()
}

func anyRunnable() bool {
	sample := []metrics.Sample{{Name: "/sched/goroutines/runnable:goroutines"}}
	metrics.Read(sample)
	return sample[0].Value.Uint64() > 0
}

// Expect says that a timer will make the process call Refresh after d. If that call is late, the whole process was paused.
func (m *Meter) Expect(d time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.expectedAt = time.Now().Add(max(d, 0))
}

// notePauseLocked records that the process has shown no sign of running between two times.
func (m *Meter) notePauseLocked(from, to time.Time) {
	pause := to.Sub(from)
	alreadyNoted := from.Before(m.resumedAt) // both timers were due in the same pause
	if pause < MinDelay || alreadyNoted {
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

// Run makes the probes that Refresh begins, until stop is closed.
func (m *Meter) Run(stop <-chan struct{}) {
	// A goroutine that a timer or a channel wakes goes ahead of the others, and so shows little of the
	// delay. One that yields waits behind them, as the reader of a socket does.
	m.run(stop, runtime.Gosched, anyRunnable)
}

func (m *Meter) run(stop <-chan struct{}, yield func(), anyRunnable func() bool) {
	m.anyRunnable = anyRunnable // nothing reads it until endProbe has set m.probe
	probe := make(chan struct{}, 1)
	timer := time.NewTimer(meterProbeInterval)
	timer.Stop()
	m.endProbe(probe, timer)
	defer m.endProbe(nil, timer)
	for {
		select {
		case <-stop:
			return
		case <-timer.C:
			m.Refresh()
		case <-probe:
			yield()
			m.endProbe(probe, timer)
		}
	}
}

// endProbe records the probe in progress, if there is one. next is the channel that begins another, or nil.
func (m *Meter) endProbe(next chan struct{}, timer *time.Timer) {
	m.mu.Lock()
	defer m.mu.Unlock()
	now := time.Now()
	m.probe = nil // so that refreshing begins no probe
	m.refreshLocked(now)
	m.probingSince = time.Time{}
	m.probe = next

	// Busy nodes have a long ownership lease, and so too few heartbeats to notice the pauses of a CPU quota.
	isRunning := next != nil
	if isRunning && !m.Load().Idle() {
		m.ownTimerAt = now.Add(meterProbeInterval)
		timer.Reset(meterProbeInterval)
	}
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
