package replica

import (
	"encoding/binary"
	"maps"
	"slices"
	"time"

	"github.com/murmurate/murmurate/cluster/clock"
	"github.com/murmurate/murmurate/internal/base/codec"
	"github.com/murmurate/murmurate/limiter"
)

// The store has a key for each record, one for each range of ended serial numbers, and dormantKey. Each value is
// the system clock's time in Unix ms (8 bytes), and a message whose durations are relative to that time.
const (
	// dormantKey has the running time for which each dormant record has been kept.
	dormantKey = "dormant"
	// floorKey has the highest version counter of a deleted tombstone (8 bytes). Releases up to 0.6 wrote it.
	floorKey = "floor"

	// SaveBatch is the maximum number of records that TakeUnsaved returns.
	SaveBatch = 1000
	// dormantSaveInterval is the running time that a crash can add to the life of a dormant record.
	dormantSaveInterval = 5 * time.Minute
)

// storage says what is out of date in the store.
type storage struct {
	unsaved       map[limiter.Subject]struct{}
	unsavedRanges map[serial]struct{} // by their starts

	dormantUnsaved bool
	dormantStored  bool // whether the store has dormantKey
	dormantSavedAt time.Duration
}

func recordKey(s limiter.Subject) string { return string(appendSubject(nil, s)) }

// rangeKey has 12 bytes, so it differs from all other keys.
func rangeKey(start serial) string {
	return string(binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint64(nil, start.process), start.number))
}

func beginStored(wall time.Time) []byte {
	return append(binary.BigEndian.AppendUint64(nil, uint64(max(0, wall.UnixMilli()))), format)
}

func encodeRecord(wall time.Time, u *update) []byte { return appendUpdate(beginStored(wall), u) }

func encodeRange(s *serialRange) []byte { return appendRange(beginStored(time.Time{}), s) }

// decodeStored decodes a value of the store.
func decodeStored(value []byte) (m message, written time.Time, err error) {
	d := codec.Reader{Rest: value}
	written = time.UnixMilli(int64(d.BigUint64() & (1<<62 - 1)))
	m, err = decodeMessage(d.Rest)
	return m, written, err
}

// Load fills a new Replica with the contents of its store. It skips values that it cannot read, and returns
// their errors.
func (r *Replica) Load(now time.Duration, wall time.Time, saved map[string][]byte) (skipped []error) {
	var ranges []serialRange
	var waits []dormantWait
	for _, key := range slices.Sorted(maps.Keys(saved)) {
		if key == floorKey {
			// A stopped node may still have a record with that counter, and later changes must win; see passOnCounter.
			floor := codec.Reader{Rest: saved[key]}
			r.counter = max(r.counter, min(floor.BigUint64(), maxCounter))
			continue
		}
		m, written, err := decodeStored(saved[key])
		if err != nil {
			skipped = append(skipped, err)
			continue
		}
		for i := range m.updates {
			r.loadRecord(now, wall, written, &m.updates[i])
		}
		ranges = append(ranges, m.ended...)
		waits = append(waits, m.waits...)
	}

	// The ranges come last in the log, so that a peer gets an override before the end of the one that it replaces.
	r.loadRanges(ranges)
	r.dropEnded(now)
	r.loadDormant(now, waits)
	_, r.dormantStored = saved[dormantKey]
	r.dormantSavedAt = now
	r.output = Output{}
	return skipped
}

// loadRecord takes in an update that was stored when the system clock showed written.
func (r *Replica) loadRecord(now time.Duration, wall, written time.Time, u *update) {
	elapsed := min(max(0, wall.Sub(written)), MaxLife)
	if clock.WasUnset(written, wall) {
		// The decades since 1970 have not passed. The lifetime starts again, and is stored with today's date.
		elapsed = 0
		r.markUnsaved(u.subject)
	}

	u.estimated = true
	r.counter = max(r.counter, u.counter)
	r.hold(u.subject, u.toRecord(now-elapsed))
	r.logRecord(u.subject)
}

// loadRanges takes in the stored ranges. Some can be adjacent, if the node crashed before it had joined them.
func (r *Replica) loadRanges(ranges []serialRange) {
	for _, s := range ranges {
		r.addEnded(s)
	}
	clear(r.unsavedRanges)
	for _, s := range ranges {
		joined := r.ended.find(s.start())
		if joined.first != s.first || joined.last != s.last {
			r.markRangesUnsaved(s.start(), joined.start())
		}
	}
}

// loadDormant makes the overrides dormant that seem to have expired, and credits them with the time that they have
// already waited. Otherwise a node that is stopped every night would keep them for ever.
func (r *Replica) loadDormant(now time.Duration, waits []dormantWait) {
	expired := r.subjectsWhere(func(_ limiter.Subject, held *record) bool {
		return held.state == inForce && held.expires <= now
	})
	for _, subject := range expired {
		r.expire(subject, now)
	}
	for _, w := range waits {
		if held := r.records[w.subject]; held != nil && held.state == dormant {
			held.since = now - w.waited
		}
	}
}

func (r *Replica) markUnsaved(subject limiter.Subject) {
	if r.config.Stored {
		r.unsaved[subject] = struct{}{}
	}
}

func (r *Replica) markRangesUnsaved(starts ...serial) {
	if !r.config.Stored {
		return
	}
	for _, start := range starts {
		r.unsavedRanges[start] = struct{}{}
	}
}

// MarkDormantUnsaved has the waiting times of the dormant records saved. Sweep does that every few minutes,
// and the caller should before it stops.
func (r *Replica) MarkDormantUnsaved() {
	r.dormantUnsaved = r.config.Stored && (r.tally[dormant] > 0 || r.dormantStored)
}

// HasUnsaved reports whether TakeUnsaved has anything to return.
func (r *Replica) HasUnsaved() bool {
	return len(r.unsaved) > 0 || len(r.unsavedRanges) > 0 || r.dormantUnsaved
}

// Batch is one write to the store.
type Batch struct {
	// Records are to be written together. A nil value deletes its key.
	Records map[string][]byte

	subjects []limiter.Subject
	ranges   []serial
}

// TakeUnsaved returns the next write. If that fails, the caller must pass it to ReturnUnsaved.
func (r *Replica) TakeUnsaved(now time.Duration, wall time.Time) Batch {
	b := Batch{Records: make(map[string][]byte)}
	for subject := range r.unsaved {
		if len(b.subjects) == SaveBatch {
			break
		}
		b.subjects = append(b.subjects, subject)
		delete(r.unsaved, subject)
		if held := r.records[subject]; held == nil {
			b.Records[recordKey(subject)] = nil
		} else if u, found := held.toUpdate(subject, now); found {
			b.Records[recordKey(subject)] = encodeRecord(wall, &u)
		}
	}

	// All ranges go in one write, because a joined range must not be lost when its parts are deleted.
	for start := range r.unsavedRanges {
		b.ranges = append(b.ranges, start)
		b.Records[rangeKey(start)] = nil
		if s := r.ended.find(start); s != nil && s.start() == start {
			b.Records[rangeKey(start)] = encodeRange(s)
		}
	}
	clear(r.unsavedRanges)

	if r.dormantUnsaved {
		b.Records[dormantKey] = r.encodeDormant(now)
		r.dormantUnsaved = false
		r.dormantStored = r.tally[dormant] > 0
		r.dormantSavedAt = now
	}
	return b
}

// ReturnUnsaved takes back a batch that could not be written.
func (r *Replica) ReturnUnsaved(b *Batch) {
	for _, subject := range b.subjects {
		r.markUnsaved(subject)
	}
	r.markRangesUnsaved(b.ranges...)
	if _, found := b.Records[dormantKey]; found {
		r.dormantUnsaved = true
	}
}

// encodeDormant returns the value of dormantKey, or nil if no record is dormant.
func (r *Replica) encodeDormant(now time.Duration) []byte {
	if r.tally[dormant] == 0 {
		return nil
	}
	b := beginStored(time.Time{})
	for subject, held := range r.records {
		if held.state == dormant {
			b = appendWait(b, dormantWait{subject, now - held.since})
		}
	}
	return b
}
