package limiter

// An extension adds three words of data to an encoded state without a new kind of record, which
// readers of version 1 would reject. Each word is written as the deletion
// (recordGone) of a Concurrency counter, with the word in place of the key's hi. Such a deletion
// has no effect, because a Concurrency counter never has a cell.
//
// An extension holds either an idRecord or an annex. Its first word is the hi of their key.

// extensionAnnex is set in the lowest byte of the third word of an annex. In an idRecord, that byte
// holds the flags.
const extensionAnnex = 0x80

// extension writes an extension.
func (w *writer) extension(key cellKey, second, third uint64) {
	for _, word := range [...]uint64{key.hi, second, third} {
		w.byte(recordGone)
		w.counter(counterKey{cellKey: cellKey{lo: key.lo, hi: word}, algorithm: Concurrency})
	}
}

// extension reads the rest of the extension that begins with key, and adds it to p.
func (r *reader) extension(key cellKey, p *snapshot) {
	var words [2]uint64
	for i := range words {
		kind := r.Uint8()
		algorithm := Algorithm(r.Uint8())
		lo := r.Uint64()
		if kind != recordGone || algorithm != Concurrency || lo != key.lo {
			r.Fail()
		}
		words[i] = r.Uint64()
	}

	if words[1]&extensionAnnex == 0 {
		p.ids = append(p.ids, r.id(key, words))
		return
	}

	a := annex{
		counterKey: counterKey{cellKey: key, algorithm: Algorithm(words[1] >> 8)},
		annexState: annexState{belongsTo: int64(words[1]) >> annexShift, word: int64(words[0])},
	}
	if !needsAnnex(a.algorithm, a.word) {
		r.Fail()
	}
	p.annexes = append(p.annexes, a)
}

// annex is the word of a cell's state that its own record has no room for: the reports of
// a window, or the tally of a cooldown. It also applies to a window that a state omits
// because the receiver has it on disk.
type annex struct {
	counterKey
	annexState
}

// annexState is what an annex has of a windowState or a cooldownState.
type annexState struct {
	// belongsTo identifies the window by its end, or the cooldown by its length, without the lowest bits.
	belongsTo int64
	// word is windowState.reports or cooldownState.tally.
	word int64
}

func annexStateOf(s state) annexState { return annexState{belongsTo: s.b >> annexShift, word: s.c} }

// addTo returns s with the word of a.
func (a annexState) addTo(s state) state { return state{a: s.a, b: s.b, c: a.word} }

// annexShift leaves two bytes of an annex's last word for its algorithm and extensionAnnex.
const annexShift = 16

// needsAnnex reports whether a cell with this algorithm and annexState.word has an annex.
func needsAnnex(a Algorithm, word int64) bool {
	hasReports := a.Windowed() && word > 0
	hasOffenses := a&cooldownBit != 0 && word >= oneOffense
	return hasReports || hasOffenses
}

// annex writes an annex as an extension.
func (w *writer) annex(a *annex) {
	third := uint64(a.belongsTo)<<annexShift | uint64(a.algorithm)<<8 | extensionAnnex
	w.extension(a.cellKey, uint64(a.word), third)
}

// mergeAnnex applies a to its cell, if the shard has that. The larger word wins, because it is
// packed so that a larger one has seen more reports or offenses.
func (s *shard) mergeAnnex(a *annex) {
	i := s.cells.find(a.cellKey, a.algorithm)
	if i < 0 {
		return
	}

	// The merge may have kept this table's own window or cooldown, which the annex does not describe.
	e := s.cells.at(i)
	own := annexStateOf(e.state)
	describesCell := own.belongsTo == a.belongsTo
	if describesCell && own.word < a.word {
		e.state = a.addTo(e.state)
		s.markDirty(e)
	}
}
