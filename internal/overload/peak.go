package overload

import (
	"sync/atomic"
	"time"
)

const (
	// holdFor is the least time for which a delay is remembered, because work comes in waves.
	holdFor = 4 * time.Second
	// After that it halves every halfLife. If timeouts fell at once, those in progress would expire.
	halfLife = time.Second
)

// peak is the longest of the recent delays. Only get is safe without the Meter's lock.
type peak struct {
	value   atomic.Int64
	halveAt time.Time
}

func (p *peak) get() time.Duration { return time.Duration(p.value.Load()) }

// note records a delay.
func (p *peak) note(now time.Time, delay time.Duration) {
	delay = round(delay)
	if delay == 0 || delay < p.get() {
		return
	}
	p.value.Store(int64(delay))
	p.halveAt = now.Add(max(holdFor, 2*delay)) // the next measurement can take as long as this one
}

// decay halves the value as often as that has been due.
func (p *peak) decay(now time.Time) {
	for p.get() > 0 && !now.Before(p.halveAt) {
		p.value.Store(int64(round(p.get() / 2)))
		p.halveAt = p.halveAt.Add(halfLife)
	}
}

// round rounds a delay as [Load.Delay] says.
func round(delay time.Duration) (rounded time.Duration) {
	for step := MinDelay; step <= min(delay, MaxDelay); step *= 2 {
		rounded = step
	}
	return rounded
}
