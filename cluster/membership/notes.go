package membership

import (
	"strings"

	"github.com/murmurate/murmurate/cluster"
)

// isBlank reports whether a note is all zeros, as nearly all are.
func isBlank(note string) bool { return strings.TrimLeft(note, "\x00") == "" }

// exchangeNotes calls Options.PreviousRelease and Options.Notes, and gossips this node's note if it has changed.
func (m *Membership) exchangeNotes() {
	if m.o.PreviousRelease != nil {
		m.o.PreviousRelease(m.table.hasPreviousRelease())
	}
	own := m.o.Notes(m.table.notesExcept(m.o.ID))
	m.mu.Lock()
	defer m.mu.Unlock()
	if own != m.note {
		m.note = own
		cluster.Signal(m.metaChanged)
	}
}
