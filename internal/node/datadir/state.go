package datadir

import (
	"encoding/binary"
	"math"
	"time"

	"github.com/murmurate/murmurate/internal/base/codec"
	"github.com/murmurate/murmurate/limiter"
)

// A partition's state begins with its version and its counters and cool-downs; see
// limiter/encode.go. This file edits those. The records that follow them (holds, slots,
// receipts and reconciled batches) pass through unchanged.
const (
	stateVersion = 1
	// kindMask selects the bits of a record's first byte that tell its class.
	kindMask     = 0xc0
	kindCooldown = 0x80
	kindOther    = 0x40
)

// counterKey identifies a counter in a state.
type counterKey struct {
	algorithm limiter.Algorithm // with kindCooldown for a cool-down
	lo, hi    uint64
}

func keyOf(id limiter.CounterID) counterKey {
	return counterKey{id.Algorithm, id.Subject.Lo, id.Subject.Hi ^ id.Tag}
}

// counter is the editable part of a counter or cool-down.
type counter struct {
	counterKey
	// life is the time from the stop until the counter can be dropped.
	life time.Duration
	// wall is the end of a fixed window or the start of a sliding one, in Unix ns.
	// Other algorithms have none.
	wall int64
}

// editCounters appends state to dst with the counters that edit keeps, as edit leaves them.
func editCounters(dst, state []byte, edit func(*counter) (keep bool)) ([]byte, error) {
	r := codec.Reader{Rest: state}
	if r.Uint8() != stateVersion {
		return nil, limiter.ErrState
	}
	dst = append(dst, stateVersion)
	var c counter
	for len(r.Rest) > 0 && r.Rest[0]&kindMask != kindOther {
		c = counter{counterKey: counterKey{limiter.Algorithm(r.Uint8()), r.Uint64(), r.Uint64()}}
		life, extras := r.WithExtras()
		c.life = time.Duration(min(life, math.MaxInt64))
		body := r.Rest
		wallAt := skipBody(&r, c.algorithm)
		if r.Bad {
			return nil, limiter.ErrState
		}
		body = body[:len(body)-len(r.Rest)]
		if wallAt >= 0 {
			c.wall = int64(binary.LittleEndian.Uint64(body[wallAt:]))
		}
		if !edit(&c) {
			continue
		}
		dst = append(dst, byte(c.algorithm))
		dst = binary.LittleEndian.AppendUint64(dst, c.lo)
		dst = binary.LittleEndian.AppendUint64(dst, c.hi)
		dst = append(codec.AppendWithExtras(dst, uint64(c.life), extras), body...)
		if wallAt >= 0 {
			binary.LittleEndian.PutUint64(dst[len(dst)-len(body)+wallAt:], uint64(c.wall))
		}
	}
	return append(dst, r.Rest...), nil
}

// skipBody reads what an algorithm has counted. It returns the offset of the wall
// time in that, or -1 if there is none.
func skipBody(r *codec.Reader, a limiter.Algorithm) (wallAt int) {
	size := len(r.Rest)
	switch {
	case a&kindMask == kindCooldown:
		_, _ = r.Uvarint(), r.Uvarint()
	case a == limiter.TokenBucket, a == limiter.LeakyBucket:
		_, _, _ = r.Uvarint(), r.Uvarint(), r.Uvarint()
	case a == limiter.SlidingLog:
		for r.Uvarint() > 0 {
			r.Uvarint()
		}
	case a == limiter.SlidingWindow:
		_, _, _ = r.Uint64(), r.Uvarint(), r.Uvarint()
		return 0
	case a.Windowed():
		_, _ = r.Uvarint(), r.Uint64()
		return size - len(r.Rest) - 8
	default:
		r.Fail()
	}
	return -1
}

// isEmpty reports whether a state has nothing but its version.
func isEmpty(state []byte) bool { return len(state) <= 1 }

// minWindowDelay is how far the clock may go back without moving any window.
const minWindowDelay = time.Minute

// setBack adapts a window to a clock that is behind the previous run's by back, and now
// shows now. The window keeps its place on the clock if that delays its end by no more
// than the time it had left, or than minWindowDelay. Otherwise it is delayed by just
// that much: a clock that was years off must not lock a key out for years.
func (c *counter) setBack(back time.Duration, now int64) {
	delay := min(back, max(c.life, minWindowDelay))
	switch {
	case c.algorithm.Windowed():
		c.wall -= int64(back - delay)
	case c.algorithm != limiter.SlidingWindow:
		return
	case delay < back && time.Duration(c.wall-now) > delay:
		// The period is unknown here, so the start cannot be aligned to it. A start
		// in the future holds the count in full until then.
		c.wall = now + int64(delay)
	}
	c.life += min(delay, math.MaxInt64-c.life)
}
