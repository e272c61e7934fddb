package overrides

import (
	"slices"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/cluster/overrides/internal/replica"
	"github.com/murmurate/murmurate/limiter"
)

// Set sets the override for subject and removes the overrides for the subjects in instead. The
// change applies on this node and is durable when Set returns, unless a later one has overtaken it. Peers
// get it from the change log. If expiresIn is 0, the override is permanent.
//
// If Set returns an error, such as cluster.ErrOverridesFull or the store's, nothing has changed.
func (m *Overrides) Set(subject limiter.Subject, value []byte, expiresIn time.Duration, instead ...limiter.Subject) (Override, error) {
	if len(value) > cluster.MaxOverrideBytes {
		return Override{}, errValueTooLong
	}
	stamp := m.arrive()
	m.saving.Lock()
	defer m.saving.Unlock()

	_, replaces := m.Get(subject)
	if !replaces && m.Len() >= cluster.MaxOverrides {
		return Override{}, cluster.ErrOverridesFull
	}
	set := replica.Override{Subject: subject, Value: slices.Clone(value), Node: m.o.Node, Counter: stamp.Counter(), Expires: replica.Never}
	var result Override
	err := m.commit(func(c *replica.Change, now time.Duration) {
		m.replica.PrepareSet(c, stamp, subject, value, expiresIn)
		for _, s := range instead {
			m.replica.PrepareRemove(c, stamp, s)
		}
		if expiresIn > 0 {
			set.Expires = now + min(expiresIn, replica.MaxLife)
		}
		result = m.overrideLocked(&set)
	})
	if err != nil {
		return Override{}, err
	}
	return result, nil
}

// Remove removes the overrides for the subjects, and reports whether this node had any. The
// change is durable when Remove returns. On an error nothing has changed.
func (m *Overrides) Remove(subjects ...limiter.Subject) (bool, error) {
	stamp := m.arrive()
	m.saving.Lock()
	defer m.saving.Unlock()

	found := false
	err := m.commit(func(c *replica.Change, _ time.Duration) {
		for _, s := range subjects {
			if m.replica.PrepareRemove(c, stamp, s) {
				found = true
			}
		}
	})
	if err != nil {
		return false, err
	}
	return found, nil
}

// arrive gives a change its version.
//
// A change calls arrive before it waits for the disk. During that wait its caller may give up and make
// another change, which must get the higher version.
func (m *Overrides) arrive() replica.Stamp {
	at := m.o.Now()
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.replica.Stamp(at)
}

// commit stores and applies the change that prepare builds, whose lifetimes count from now. The caller holds
// saving, and prepare runs under mu.
func (m *Overrides) commit(prepare func(c *replica.Change, now time.Duration)) error {
	var change replica.Change
	m.mu.Lock()
	now := m.clock.now()
	closed := m.closed
	if !closed {
		prepare(&change, now)
	}
	m.mu.Unlock()
	if closed {
		return cluster.ErrOverridesClosed
	}

	if m.o.Store != nil {
		if records := change.Records(time.Now()); len(records) > 0 {
			if err := m.o.Store.Put(records); err != nil {
				return err
			}
		}
	}
	m.step(func(time.Duration) { m.replica.Commit(now, &change) })
	return nil
}
