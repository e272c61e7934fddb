package limiter

import (
	"math"
	"time"

	"github.com/murmurate/murmurate/internal/base/codec"
	"github.com/murmurate/murmurate/limiter/keyspace"
)

// EditCounters appends to dst an edited copy of a state that [Table.Copy] returned. It appends
// nothing if the result is empty. The error is [ErrState] if a counter cannot be read.
//
// It calls edit for each counter and cooldown, and omits those that edit does not keep. Holds,
// concurrency leases, receipts, values and other records are copied unchanged. The arguments of edit are:
//
//   - id, the [CounterID.Untagged] ID. A cooldown's Algorithm is none of the named ones.
//   - life, the time from the copy until the counter can be dropped. It must not become negative.
//   - wall, the end of a fixed window or quota or the start of a sliding window, in Unix ns.
//     It is unused for other algorithms.
//
// edit may change life and wall, but must not keep the pointers. Encoding a life again can
// shorten it by up to 2.1 ms.
func EditCounters(dst, encoded []byte, edit func(id CounterID, life *time.Duration, wall *int64) (keep bool)) ([]byte, error) {
	values, encoded := keyspace.CutSection(encoded)

	// The reader and the writer use the same time, so relative times stay as they are. That time is
	// maxClock, because a reader shortens any age that would begin before minClock.
	r := reader{now: maxClock, Reader: codec.Reader{Rest: encoded}}
	if r.Uint8() != stateVersion {
		return nil, ErrState
	}

	w := writer{now: r.now, buf: dst}
	w.buf = append(w.buf, values...)
	w.byte(stateVersion)

	var c editedCounter
	var copied []bool
	for len(r.Rest) > 0 && isCounterRecord(r.Rest[0]) {
		c.read(&r)
		if r.Bad {
			return nil, ErrState
		}
		id := CounterID{Subject: Subject{Hi: c.key.hi, Lo: c.key.lo}, Algorithm: c.key.algorithm}
		keep := edit(id, &c.life, &c.wall)
		if keep {
			c.write(&w)
		}
		copied = append(copied, keep)
	}

	copyMarkers(&w, &r, copied)
	if r.Bad {
		return nil, ErrState
	}

	w.buf = append(w.buf, r.Rest...)
	if len(w.buf) == len(dst)+1 { // only the version byte is left
		return w.buf[:len(dst)], nil
	}
	return w.buf, nil
}

// isCounterRecord reports whether a record of this kind holds a counter or a cooldown.
func isCounterRecord(kind byte) bool { return kind < recordHolds || Algorithm(kind)&cooldownBit != 0 }

// editedCounter is the record of a counter or cooldown. Unlike a cell, it has the life in ns.
type editedCounter struct {
	key    counterKey
	life   time.Duration
	extras uint32
	state  state
	log    []byte // the encoded entries of a sliding log, in place of state
	wall   int64  // the state's time of Instant.Wall, if the algorithm has one
}

func (c *editedCounter) read(r *reader) {
	key := r.counter(Algorithm(r.Uint8()))
	life, extras := r.durationWithExtras(math.MaxInt64)
	*c = editedCounter{key: key, life: time.Duration(life), extras: extras}

	switch {
	case !key.algorithm.Properties().KeepsList:
		c.state = r.state(key.algorithm)
		c.loadWall()
	case key.algorithm == SlidingLog:
		start := r.Rest
		for r.Uvarint() > 0 { // an entry's units
			r.Uvarint() // its age
		}
		c.log = start[:len(start)-len(r.Rest)]
	default: // a concurrency limit has a record of holders instead
		r.Fail()
	}
}

func (c *editedCounter) write(w *writer) {
	w.counter(c.key)
	w.buf = codec.AppendWithExtras(w.buf, uint64(c.life), c.extras)
	if c.key.algorithm == SlidingLog {
		w.buf = append(w.buf, c.log...)
	} else {
		c.storeWall()
		w.state(c.key.algorithm, c.state)
	}
}

// loadWall copies the state's time of Instant.Wall to c.wall.
func (c *editedCounter) loadWall() {
	switch c.key.algorithm {
	case SlidingWindow:
		c.wall = slidingStateOf(c.state).start
	case FixedWindow, Quota:
		c.wall = windowStateOf(c.state).end
	case TokenBucket, LeakyBucket, SlidingLog, Concurrency: // they use Instant.Mono, as cooldowns do
	}
}

// storeWall copies c.wall back to the state.
func (c *editedCounter) storeWall() {
	switch c.key.algorithm {
	case SlidingWindow:
		w := slidingStateOf(c.state)
		w.start = c.wall
		c.state = w.state()
	case FixedWindow, Quota:
		w := windowStateOf(c.state)
		w.end = c.wall
		c.state = w.state()
	case TokenBucket, LeakyBucket, SlidingLog, Concurrency: // they have no such time
	}
}
