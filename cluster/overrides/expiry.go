package overrides

import "time"

// minSweepInterval is the shortest time between sweeps, and bounds how late an override expires.
const minSweepInterval = 10 * time.Millisecond

// expireLoop runs each sweep when it is due, until Close.
func (m *Overrides) expireLoop() {
	m.step(m.replica.Sweep)
	timer := time.NewTimer(m.sweepDelay())
	defer timer.Stop()
	for {
		select {
		case <-m.closing:
			return
		case <-m.reschedule:
		case <-timer.C:
			m.step(m.replica.Sweep)
		}
		timer.Reset(m.sweepDelay())
	}
}

// sweepDelay returns the time until the next sweep.
func (m *Overrides) sweepDelay() time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()
	return max(m.sweepDue-m.clock.now(), minSweepInterval)
}
