package limiter

import (
	"cmp"
	"slices"
)

// A marker adds a label to an encoded state without a new kind of record. It is written as the
// deletion (recordGone) of a concurrency limit's cooldown, with its data in place of the key's hi.
// No such cooldown exists, because real keys are hashes.
//
// Its position tells a marker from a real deletion, which comes before all other records:
//
//   - The markers of counters follow the last counter. Each labels a run of them, in order. Counters
//     after the last run have the zero label.
//   - The marker of a list of holders, or of an edit, follows that record.
const markerAlgorithm = Concurrency | cooldownBit

// A marker's data has the group in its upper half. Below it are the rank, the bit for a young
// counter, and the length of the run.
const (
	markerGroupShift = 32
	markerRankShift  = 28
	markerYoung      = 1 << 27
	maxMarkerRun     = markerYoung - 1
)

// marker is the label of run consecutive records.
type marker struct {
	label
	lo  uint64 // any Subject.Lo of the partition, as in a real deletion
	run int
}

// packed returns l's part of a marker's data.
func (l label) packed() uint64 {
	data := uint64(l.group)<<markerGroupShift | uint64(l.rank)<<markerRankShift
	if l.young {
		data |= markerYoung
	}
	return data
}

// marker writes m, unless it says nothing.
func (w *writer) marker(m marker) {
	if m.label == (label{}) || m.run == 0 {
		return
	}
	w.byte(recordGone)
	w.byte(byte(markerAlgorithm))
	w.fixed64(m.lo, m.packed()|uint64(m.run))
}

// labeledCells writes counters and their markers. It reorders all, so that each label needs one marker.
func (w *writer) labeledCells(all []labeledCell, logs *logSlab) {
	// The zero label has no marker, so it must come last.
	if len(all) > 1 {
		slices.SortFunc(all, func(a, b labeledCell) int { return cmp.Compare(b.label.packed(), a.label.packed()) })
	}
	for i := range all {
		w.cell(&all[i].cell, logs)
	}

	for len(all) > 0 {
		m := marker{label: all[0].label, lo: all[0].id.lo}
		for m.run < min(len(all), maxMarkerRun) && all[m.run].label == m.label {
			m.run++
		}
		w.marker(m)
		all = all[m.run:]
	}
}

// atMarker reports whether the next record is a marker, given that one may follow the last record.
func (r *reader) atMarker() bool {
	return !r.Bad && len(r.Rest) > 1 && r.Rest[0] == recordGone && Algorithm(r.Rest[1]) == markerAlgorithm
}

// marker reads a marker of at most longest records. It returns the zero value if there is none.
func (r *reader) marker(longest int) marker {
	if !r.atMarker() {
		return marker{}
	}

	r.Uint8() // recordGone
	key := r.counter(Algorithm(r.Uint8()))
	run := int(key.hi & maxMarkerRun)
	if run > longest {
		r.Fail()
		return marker{}
	}

	l := label{
		group: uint32(key.hi >> markerGroupShift),
		rank:  rank(uint32(key.hi) >> markerRankShift),
		young: key.hi&markerYoung != 0,
	}
	return marker{label: l, lo: key.lo, run: run}
}

// labelCells reads the markers that follow the given counters, if any, and returns how many they label.
func (r *reader) labelCells(all []labeledCell) (labeled int) {
	for r.atMarker() {
		m := r.marker(len(all) - labeled)
		for range m.run {
			all[labeled].label = m.label
			labeled++
		}
	}
	return labeled
}

// copyMarkers copies the markers that follow the counters of a state. copied says, for each of
// those counters, whether it was copied too.
func copyMarkers(w *writer, r *reader, copied []bool) {
	for len(copied) > 0 && r.atMarker() {
		m := r.marker(len(copied))
		run := copied[:m.run]
		copied = copied[m.run:]
		for _, present := range run {
			if !present {
				m.run--
			}
		}
		w.marker(m)
	}
}
