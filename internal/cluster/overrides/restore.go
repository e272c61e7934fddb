package overrides

import (
	"fmt"
	"slices"
	"time"
)

// SetAll is Set for several overrides, of which it reads Subject, Value and Expires. It
// sets all of them or none, in one write. Each gets a later version than the one before.
func (m *Overrides) SetAll(list []Override) error {
	m.saving.Lock()
	defer m.saving.Unlock()
	said := make([]saidOverride, len(list))
	for i := range list {
		o := &list[i]
		if len(o.Value) > MaxOverrideBytes {
			return errOverrideLong
		}
		said[i] = saidOverride{subject: o.Subject, value: slices.Clone(o.Value), left: min(o.Left(), maxOverrideTime)}
	}
	now := time.Now()
	if err := m.stampEach(said, now); err != nil {
		return err
	}
	return m.commit(said, now)
}

// stampEach is stamp for values that must all fit, and must keep their order.
func (m *Overrides) stampEach(said []saidOverride, now time.Time) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.over {
		return ErrOverridesClosed
	}
	added := 0
	for i := range said {
		if r := m.records[said[i].subject]; r == nil || !r.inForce() {
			added++
		}
	}
	if added > 0 && m.Len()+added > MaxOverrides {
		return fullError{m.Len(), added}
	}
	for i := range said {
		m.counter = max(m.counter+1, uint64(max(0, now.UnixMilli())))
		said[i].overrideVersion = overrideVersion{m.counter, m.o.Node}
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

// Flush returns once everything that this node has heard is in the store, if it has one.
func (m *Overrides) Flush() error {
	for m.o.Store != nil {
		if more, err := m.flush(); !more || err != nil {
			return err
		}
	}
	return nil
}
