package overrides

import (
	"fmt"
	"slices"
	"time"
)

// SetAll is like Set for several overrides, and uses only their Subject, Value and Expires. It
// sets all or none, in one write. Each gets a higher version than the one before.
func (m *Overrides) SetAll(list []Override) error {
	m.saving.Lock()
	defer m.saving.Unlock()
	updates := make([]update, len(list))
	for i := range list {
		o := &list[i]
		if len(o.Value) > MaxOverrideBytes {
			return errValueTooLong
		}
		updates[i] = update{subject: o.Subject, value: slices.Clone(o.Value), left: min(o.Left(), maxOverrideTime)}
	}
	now := time.Now()
	if err := m.assignVersions(updates, now); err != nil {
		return err
	}
	return m.commit(updates, now)
}

// assignVersions gives the updates ascending versions. It fails unless all of them fit within
// MaxOverrides.
func (m *Overrides) assignVersions(updates []update, now time.Time) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.closed {
		return ErrOverridesClosed
	}
	added := 0
	for i := range updates {
		if r := m.records[updates[i].subject]; r == nil || !r.inForce() {
			added++
		}
	}
	if added > 0 && m.Len()+added > MaxOverrides {
		return fullError{m.Len(), added}
	}
	for i := range updates {
		m.counter = max(m.counter+1, uint64(max(0, now.UnixMilli())))
		updates[i].version = version{m.counter, m.o.Node}
	}
	return nil
}

// fullError is the ErrOverridesFull of SetAll.
type fullError struct{ inForce, added int }

func (e fullError) Error() string {
	return fmt.Sprintf("%d run-time overrides are in force and %d would be added, but the limit is %d: remove some first",
		e.inForce, e.added, MaxOverrides)
}

func (fullError) Unwrap() error { return ErrOverridesFull }

// Flush writes all unsaved records to the store, if there is one.
func (m *Overrides) Flush() error {
	for m.o.Store != nil {
		if more, err := m.flush(); !more || err != nil {
			return err
		}
	}
	return nil
}
