package wal

import "github.com/murmurate/murmurate/internal/invariants"

func (l *Log) checkInvariantsLocked() {
	for i := 1; i < len(l.files); i++ {
		previous := l.files[i-1]
		f := l.files[i]
		invariants.Check(f.ext == extSegment, "Log: only the first file is a base")

		followsItsBase := previous.ext == extBase && previous.number == f.number
		invariants.Check(previous.number < f.number || followsItsBase, "Log: the numbers of the files increase")
	}

	last := l.lastLocked()
	invariants.Check(last.ext == extSegment, "Log: the last file is a segment")
	invariants.Check(last.size <= l.allocated, "Log: the records end within the segment")
	if l.appended {
		invariants.Check(last.size+tailBytes <= l.allocated, "Log: a tail follows the records")
	}
}
