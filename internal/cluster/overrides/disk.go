package overrides

import (
	"encoding/binary"
	"time"

	"github.com/murmurate/murmurate/internal/base/codec"
	"github.com/murmurate/murmurate/internal/cluster/base"
	"github.com/murmurate/murmurate/limiter"
)

const (
	// saveBatch is the maximum number of records in one background write.
	saveBatch = 1000
	// saveRetry is the pause before a failed write is retried.
	saveRetry = time.Second
	// floorKey is the store key of Overrides.floor. It cannot collide with record keys, which
	// have 16 bytes.
	floorKey = "floor"
)

func storeKey(s limiter.Subject) string { return string(appendSubject(nil, s)) }

// encodeStored encodes an update for the store: the time now in Unix milliseconds (8 bytes),
// followed by a message whose durations are relative to that time.
func encodeStored(s *update, now time.Time) []byte {
	b := binary.BigEndian.AppendUint64(nil, uint64(max(0, now.UnixMilli())))
	return appendUpdate(append(b, overrideFormat), s)
}

// load applies Options.Saved, allowing for the time that has passed since each record was
// written.
func (m *Overrides) load() {
	now := time.Now()
	m.mu.Lock()
	defer m.mu.Unlock()
	var stale []limiter.Subject
	var floor uint64 // applied last: it must not end what this node itself has stored
	for key, value := range m.o.Saved {
		if key == floorKey {
			continue
		}
		updates, elapsed, err := decodeStored(value, now)
		if err != nil {
			m.o.Logger.Warn("ignoring a stored override that cannot be read", "error", err)
			continue
		}
		for _, s := range updates {
			ended := s.ended
			s.elapse(elapsed)
			switch {
			case s.ended && !ended && len(m.dormant) < maxTombstones:
				m.dormant[s.subject] = s.version
				m.counter = max(m.counter, s.counter)
			case s.ended && s.age >= tombstoneLife:
				floor = max(floor, s.counter)
				stale = append(stale, s.subject)
			default:
				m.applyLocked([]update{s}, now)
			}
		}
	}
	m.floor = floor
	m.loaded = now
	clear(m.unsaved)
	for _, s := range stale {
		m.markUnsavedLocked(s)
	}
	if floor := m.o.Saved[floorKey]; len(floor) == 8 {
		m.floor = max(m.floor, binary.BigEndian.Uint64(floor))
	}
	m.counter = max(m.counter, m.floor)
	m.o.Saved = nil
}

// decodeStored decodes the output of encodeStored and returns how long ago it was written. If
// the wall clock was set back, elapsed is 0.
func decodeStored(value []byte, now time.Time) (updates []update, elapsed time.Duration, err error) {
	d := codec.Reader{Rest: value}
	written := time.UnixMilli(int64(d.BigUint64() & (1<<62 - 1)))
	updates, err = decodeUpdates(d.Rest)
	return updates, min(max(0, now.Sub(written)), maxOverrideTime), err
}

// forgetDormantLocked deletes the stored overrides that expired while the node was down, once it has
// run for tombstoneLife.
func (m *Overrides) forgetDormantLocked(now time.Time) {
	if now.Sub(m.loaded) < tombstoneLife {
		return
	}
	for subject, v := range m.dormant {
		m.floor = max(m.floor, v.counter)
		m.markUnsavedLocked(subject)
	}
	clear(m.dormant)
}

// markUnsavedLocked schedules the record of subject to be saved.
func (m *Overrides) markUnsavedLocked(subject limiter.Subject) {
	if m.o.Store != nil {
		m.unsaved[subject] = struct{}{}
		base.Signal(m.dirty)
	}
}

// saveLoop writes unsaved records until Close. Changes from peers apply without waiting for
// the disk, and are saved here.
func (m *Overrides) saveLoop() {
	for {
		select {
		case <-m.closing:
			return
		case <-m.dirty:
		}
		more, err := m.flush()
		if err != nil {
			m.o.Logger.Error("cannot save overrides from other nodes; they apply, and saving is retried every second", "error", err)
			select {
			case <-m.closing:
				return
			case <-time.After(saveRetry):
			}
		}
		if more {
			base.Signal(m.dirty)
		}
	}
}

// flush saves one batch of unsaved records, and reports whether any remain.
func (m *Overrides) flush() (more bool, err error) {
	m.saving.Lock()
	defer m.saving.Unlock()
	records, subjects := m.takeUnsaved()
	if len(subjects) > 0 {
		err = m.o.Store.Put(records)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if err != nil {
		for _, s := range subjects {
			m.unsaved[s] = struct{}{}
		}
	}
	return len(m.unsaved) > 0, err
}

// takeUnsaved removes up to saveBatch subjects from unsaved, and returns them with the records
// to write.
func (m *Overrides) takeUnsaved() (records map[string][]byte, subjects []limiter.Subject) {
	m.mu.Lock()
	defer m.mu.Unlock()
	now := time.Now()
	records = map[string][]byte{floorKey: binary.BigEndian.AppendUint64(nil, m.floor)}
	for subject := range m.unsaved {
		if len(subjects) == saveBatch {
			break
		}
		subjects = append(subjects, subject)
		delete(m.unsaved, subject)
		records[storeKey(subject)] = nil
		if r := m.records[subject]; r != nil {
			s := r.toUpdate(subject, now)
			records[storeKey(subject)] = encodeStored(&s, now)
		}
	}
	return records, subjects
}
