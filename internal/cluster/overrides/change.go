package overrides

import (
	"slices"
	"time"

	"github.com/murmurate/murmurate/limiter"
)

// clockMargin is how far, in ms, the removal of an unknown override is dated back. So it does not end one
// that is set just afterwards at a node whose clock is a little behind.
const clockMargin = 50

// Set sets the override for subject and removes the overrides for the subjects in instead. The
// change applies on this node and is durable when Set returns, unless a later one has overtaken it. Peers
// get it from the change log. If expiresIn is 0, the override is permanent.
//
// If Set returns an error, such as ErrOverridesFull or the store's, nothing has changed.
func (m *Overrides) Set(subject limiter.Subject, value []byte, expiresIn time.Duration, instead ...limiter.Subject) (Override, error) {
	if len(value) > MaxOverrideBytes {
		return Override{}, errValueTooLong
	}
	a := m.arrive()
	m.saving.Lock()
	defer m.saving.Unlock()

	_, replaces := m.Get(subject)
	if !replaces && m.Len() >= MaxOverrides {
		return Override{}, ErrOverridesFull
	}
	set := update{subject: subject, version: a.version, value: slices.Clone(value), left: min(expiresIn, maxOverrideTime)}
	removals, _ := m.removals(instead, a)
	now := time.Now()
	if err := m.commit(append([]update{set}, removals...), now); err != nil {
		return Override{}, err
	}
	r := set.toRecord(now)
	return r.override(subject), nil
}

// Remove removes the overrides for the subjects, and reports whether this node had any. The
// change is durable when Remove returns. On an error nothing has changed.
func (m *Overrides) Remove(subjects ...limiter.Subject) (bool, error) {
	a := m.arrive()
	m.saving.Lock()
	defer m.saving.Unlock()

	updates, found := m.removals(subjects, a)
	if err := m.commit(updates, time.Now()); err != nil {
		return false, err
	}
	return found, nil
}

// arrival places a change among all others.
type arrival struct {
	version
	at uint64 // Unix ms
}

// arrive returns a version above any that this node has seen. Its counter is at least the time, so that a
// node that has lost or missed a record still supersedes it.
//
// A change calls arrive before it waits for the disk. During that wait its caller may give up and make
// another change, which must get the higher version.
func (m *Overrides) arrive() arrival {
	at := uint64(max(0, m.o.Now().UnixMilli()))
	m.mu.Lock()
	defer m.mu.Unlock()
	m.counter = max(m.counter+1, at)
	return arrival{version{m.counter, m.o.Node}, at}
}

// removals returns the updates that remove the overrides of subjects, and whether this node has any.
func (m *Overrides) removals(subjects []limiter.Subject, a arrival) (updates []update, found bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, s := range subjects {
		removal := update{subject: s, version: a.version, ended: true}
		switch r := m.records[s]; {
		case r != nil && r.inForce():
			found = true
		case r != nil || m.tombstones < maxTombstones/2:
			// An earlier change may still be waiting at another node, and must not take effect afterwards.
			removal.counter = max(a.at, clockMargin+1) - clockMargin
		default:
			continue // the tombstones of known overrides need the room
		}
		updates = append(updates, removal)
	}
	return updates, found
}

// commit stores and applies updates. The caller holds saving.
func (m *Overrides) commit(updates []update, now time.Time) error {
	m.mu.Lock()
	closed := m.closed
	updates = slices.DeleteFunc(updates, m.isOvertakenLocked)
	m.mu.Unlock()
	if closed {
		return ErrOverridesClosed
	}
	if m.o.Store != nil && len(updates) > 0 {
		records := make(map[string][]byte, len(updates))
		for i := range updates {
			records[storeKey(updates[i].subject)] = encodeStored(&updates[i], now)
		}
		if err := m.o.Store.Put(records); err != nil {
			return err
		}
	}
	m.mu.Lock()
	m.noteOwnLocked(updates)
	changed := m.applyLocked(updates, now)
	for i := range updates {
		if r := m.records[updates[i].subject]; r.version == updates[i].version {
			delete(m.unsaved, updates[i].subject)
		}
	}
	m.mu.Unlock()
	m.notify(changed)
	return nil
}

// isOvertakenLocked reports whether the node has a later record than u, which u must not replace on disk.
func (m *Overrides) isOvertakenLocked(u update) bool {
	r := m.records[u.subject]
	return r != nil && r.newerThan(u.version)
}
