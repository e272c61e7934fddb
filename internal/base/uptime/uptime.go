package uptime

import (
	"math"
	"slices"
	"time"

	"github.com/murmurate/murmurate/internal/base/codec"
)

// MaxPatience is for how much running time a Log remembers a clock.
const MaxPatience = 7 * 24 * time.Hour

// Log is the running time of a data directory. The zero value is that of a new directory. A Log never
// changes, so it can be shared.
//
// Invariants:
//   - The clocks are sorted by both of their fields.
//   - At most one of them was last seen in each hour of running time.
type Log struct {
	total time.Duration
	// began is the time at which the log began. It knows nothing of the clocks before that.
	began  int64
	clocks []clock
}

// clock is a setting of the wall clock. Each downtime makes a new one.
type clock struct {
	// offset is the wall time, in Unix ns, minus the running time.
	offset int64
	// lastSeen is a running time.
	lastSeen time.Duration
}

// Unknown returns the Log of a directory that has data, but no record of the clocks that wrote it.
func Unknown() Log { return Log{began: math.MaxInt64} }

// Began returns when the directory was first used, in Unix ns, or 0 if that is not known.
func (l Log) Began() int64 {
	if l.began == math.MaxInt64 {
		return 0
	}
	return l.began
}

// Total returns the running time.
func (l Log) Total() time.Duration { return l.total }

// Add returns l after a further running time, at whose end the clock says now, in Unix ns.
func (l Log) Add(ran time.Duration, now int64) Log {
	if l.began == 0 {
		l.began = now - int64(ran)
	}
	l.total += ran
	offset := time.Duration(now) - l.total
	current := clock{offset: int64(offset.Truncate(time.Second)), lastSeen: l.total}

	// A clock that is ahead of the current one, and was seen before it, can delay nothing.
	l.clocks = slices.DeleteFunc(slices.Clone(l.clocks), func(c clock) bool {
		return c.offset >= current.offset || c.lastSeen+MaxPatience <= l.total
	})

	// The earliest clock of an hour stands for the others, so that frequent restarts do not make the log long.
	last := len(l.clocks) - 1
	if last >= 0 && l.clocks[last].lastSeen/time.Hour == l.total/time.Hour {
		l.clocks[last].lastSeen = l.total
	} else {
		l.clocks = append(l.clocks, current)
	}
	return l
}

// Wait returns how much more running time it takes until a deadline, in Unix ns, has passed by every
// clock of the last patience of running time. That is at most patience, which must not exceed
// [MaxPatience]. The caller also compares the deadline with its own clock.
func (l Log) Wait(deadline int64, patience time.Duration) time.Duration {
	var wait time.Duration
	if deadline <= l.began {
		// The data is from an earlier release or from a peer, and only the log's first clock has ended it.
		wait = max(patience-l.total, 0)
	}
	for _, c := range l.clocks {
		now := c.offset + int64(l.total)
		if deadline <= now {
			break
		}
		untilForgotten := c.lastSeen + patience - l.total
		untilPassed := time.Unix(0, deadline).Sub(time.Unix(0, now)) // which cannot overflow
		wait = max(wait, min(untilPassed, untilForgotten))
	}
	return wait
}

// Encode returns the stored form of l.
func (l Log) Encode() []byte {
	b := codec.AppendVarints(nil, int64(l.total), l.began, int64(len(l.clocks)))
	for _, c := range l.clocks {
		b = codec.AppendVarints(b, c.offset, int64(c.lastSeen))
	}
	return b
}

// Decode is the inverse of [Log.Encode]. It ignores further fields, and returns [Unknown] if b is invalid.
func Decode(b []byte) Log {
	r := codec.Reader{Rest: b}
	l := Log{total: time.Duration(r.Varint()), began: r.Varint()}
	for left := r.Varint(); left > 0 && !r.Bad; left-- {
		l.clocks = append(l.clocks, clock{offset: r.Varint(), lastSeen: time.Duration(r.Varint())})
	}
	if r.Bad {
		return Unknown()
	}
	return l
}
