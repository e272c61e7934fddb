package membership

import "github.com/murmurate/murmurate/internal/cluster/base"

// exchangeNotes calls Options.Notes, and gossips this node's note if it has changed.
func (m *Membership) exchangeNotes() {
	others := make(map[string]string)
	for id, b := range currentBoots(m.table.boots()) {
		if id != m.o.ID {
			others[id] = b.note
		}
	}
	own := m.o.Notes(others)
	m.mu.Lock()
	defer m.mu.Unlock()
	if own != m.note {
		m.note = own
		base.Signal(m.metaChanged)
	}
}
