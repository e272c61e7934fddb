package driver

// A group is a set of changes to marks that a crash must not separate, such as a count and the
// record of the call that it includes. The owner writes a group in one commit and sends it in one
// parcel. A replica writes the marks of a parcel in one commit.

// groupingJournal is a Journal that can commit changes atomically. See journal.Counters.
type groupingJournal interface {
	BeginGroup()
	EndGroup()
}

// beginGroup opens a group. It reports false if one is open already. Otherwise the caller must
// call endGroup before it unlocks the ledger.
func (m markWriter) beginGroup() bool {
	if m.ledger.grouping {
		return false
	}
	m.ledger.grouping = true
	if j, ok := m.owner.journal.(groupingJournal); ok {
		j.BeginGroup()
	}
	return true
}

// endGroup releases the group's changes to the disk and the replicas.
func (m markWriter) endGroup() {
	l := m.ledger
	if len(l.group) > 0 {
		m.owner.driver.outbox.add(l.group...)
		clear(l.group)
	}
	l.grouping, l.group = false, l.group[:0]
	if j, ok := m.owner.journal.(groupingJournal); ok {
		j.EndGroup()
	}
}

// writeMarks starts one commit with the marks of a replica's replies.
func (d *Driver) writeMarks(replies []storing) {
	if len(replies) == 0 {
		return
	}
	if j, ok := d.o.Journal.(groupingJournal); ok {
		j.BeginGroup()
		defer j.EndGroup()
	}
	for i := range replies {
		switch r := &replies[i]; {
		case r.change == nil || d.o.Journal == nil:
		case r.change.Lower:
			r.stored = d.o.Journal.Lower(r.change.ID, r.change.window, 0)
		default:
			r.stored = d.o.Journal.Keep(r.change.ID, r.change.Window, 0)
		}
	}
}
