package overrides

import (
	"fmt"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/cluster/overrides/internal/replica"
)

// SetAll is like Set for several overrides, and uses only their Subject, Value and Expires. It
// sets all or none, in one write. Each gets a higher version than the one before.
func (m *Overrides) SetAll(list []Override) error {
	stamps := make([]replica.Stamp, len(list))
	for i := range list {
		if len(list[i].Value) > cluster.MaxOverrideBytes {
			return errValueTooLong
		}
		stamps[i] = m.arrive()
	}
	m.saving.Lock()
	defer m.saving.Unlock()

	added := 0
	for i := range list {
		if _, replaces := m.Get(list[i].Subject); !replaces {
			added++
		}
	}
	if added > 0 && m.Len()+added > cluster.MaxOverrides {
		return fullError{m.Len(), added}
	}
	return m.commit(func(c *replica.Change, _ time.Duration) {
		for i := range list {
			m.replica.PrepareSet(c, stamps[i], list[i].Subject, list[i].Value, list[i].Left())
		}
	})
}

// fullError is the cluster.ErrOverridesFull of SetAll.
type fullError struct{ inForce, added int }

func (e fullError) Error() string {
	return fmt.Sprintf("%d run-time overrides are in force and %d would be added, but the limit is %d: remove some first",
		e.inForce, e.added, cluster.MaxOverrides)
}

func (fullError) Unwrap() error { return cluster.ErrOverridesFull }
