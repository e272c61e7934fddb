package overrides

import (
	"time"

	"github.com/murmurate/murmurate/cluster"
)

// saveRetry is the pause before a failed write is retried.
const saveRetry = time.Second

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
			cluster.Signal(m.dirty)
		}
	}
}

// Flush writes all unsaved records to the store, if there is one.
func (m *Overrides) Flush() error {
	for m.o.Store != nil {
		if more, err := m.flush(); !more || err != nil {
			return err
		}
	}
	return nil
}

// flush saves one batch of unsaved records, and reports whether any remain.
func (m *Overrides) flush() (more bool, err error) {
	m.saving.Lock()
	defer m.saving.Unlock()

	m.mu.Lock()
	batch := m.replica.TakeUnsaved(m.clock.now(), time.Now())
	m.mu.Unlock()
	if len(batch.Records) > 0 {
		err = m.o.Store.Put(batch.Records)
	}

	m.mu.Lock()
	defer m.mu.Unlock()
	if err != nil {
		m.replica.ReturnUnsaved(&batch)
	}
	return m.replica.HasUnsaved(), err
}
