package limiter

import (
	"math"
	"time"
)

// tick is a coarse Instant.Mono, in units of 2^31 ns (about 2.1 s) since minClock. The
// clock's range exactly fills 32 bits.
type tick uint32

// tickShift converts between ns and ticks.
const tickShift = 31

// clockDriftShift gives 1/512 of a duration, which is the margin for clock drift; see [expiry].
const clockDriftShift = 9

// never is the expiry of a counter that is live for longer than the clock's
// range.
const never tick = math.MaxUint32

// tickAt returns the tick that contains mono.
func tickAt(mono int64) tick { return tick(uint64(mono-minClock) >> tickShift) }

// expiry returns the tick after which a counter that resets in rest may be dropped. Windows
// use the wall clock, whose rate differs from Mono by at most 1/1000, so expiry adds twice
// that and one second as a margin. Expiry only frees memory; results are always computed
// from the counter's state.
func expiry(mono int64, rest time.Duration) tick {
	margin := rest>>clockDriftShift + time.Second
	if int64(rest) > maxClock-int64(margin)-max(mono, 0) {
		return never
	}
	return tickAt(mono + int64(rest+margin))
}

// remaining returns the time in ns from mono to the last instant of t.
func (t tick) remaining(mono int64) int64 {
	lastInstant := (uint64(t)+1)<<tickShift - 1
	return int64(lastInstant - uint64(mono-minClock))
}

// tickAfter returns the tick that contains mono+rest, or never if that is out of range.
func tickAfter(mono, rest int64) tick {
	sinceMinClock := uint64(mono-minClock) + uint64(rest)
	return tick(min(sinceMinClock>>tickShift, uint64(never)))
}

// passed reports whether the tick has passed at mono.
func (t tick) passed(mono int64) bool { return t < tickAt(mono) }
