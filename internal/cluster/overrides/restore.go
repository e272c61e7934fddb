package overrides

import (
	"fmt"
	"slices"
	"time"
)

// SetAll is like Set for several overrides, and uses only their Subject, Value and Expires. It
// sets all or none, in one write. Each gets a higher version than the one before.
func (m *Overrides) SetAll(list []Override) error {
	now := time.Now()
	updates := make([]update, len(list))
	for i := range list {
		o := &list[i]
		if len(o.Value) > MaxOverrideBytes {
			return errValueTooLong
		}
		updates[i] = update{subject: o.Subject, version: m.arrive().version, value: slices.Clone(o.Value), left: min(o.Left(), maxOverrideTime)}
	}
	m.saving.Lock()
	defer m.saving.Unlock()

	added := 0
	for i := range list {
		if _, replaces := m.Get(list[i].Subject); !replaces {
			added++
		}
	}
	if added > 0 && m.Len()+added > MaxOverrides {
		return fullError{m.Len(), added}
	}
	return m.commit(updates, now)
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
