package limiter

// An extension adds three words of data to an encoded state without a new kind of record, which
// readers of version 1 would reject. Each word is written as the deletion
// (recordGone) of a Concurrency counter, with the word in place of the key's hi. Such a deletion
// has no effect, because a Concurrency counter never has a slot.
//
// An extension holds either an idRecord or an annex. Its first word is the hi of their key.

// extensionAnnex is set in the lowest byte of the third word of an annex. In an idRecord, that byte
// holds the flags.
const extensionAnnex = 0x80

// extension writes an extension.
func (w *writer) extension(key slotKey, second, third uint64) {
	for _, word := range [...]uint64{key.hi, second, third} {
		w.byte(recordGone)
		w.counter(counterKey{slotKey: slotKey{lo: key.lo, hi: word}, algorithm: Concurrency})
	}
}

// extension reads the rest of the extension that begins with key, and adds it to p.
func (r *reader) extension(key slotKey, p *snapshot) {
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
		counterKey: counterKey{slotKey: key, algorithm: Algorithm(words[1] >> 8)},
		b:          int64(words[1]) >> annexShift,
		c:          int64(words[0]),
	}
	if !needsAnnex(a.algorithm, a.c) {
		r.Fail()
	}
	p.annexes = append(p.annexes, a)
}

// annex is the word c of a slot whose own record has no room for it: the reported thresholds of
// a window, or the offenses of a cooldown. It also applies to a window that a state omits
// because the receiver has it on disk.
type annex struct {
	counterKey
	// b is the slot's state.b >> annexShift, which identifies the window or cooldown that c belongs to.
	b int64
	c int64
}

// annexShift leaves two bytes of an annex's last word for its algorithm and extensionAnnex.
const annexShift = 16

// needsAnnex reports whether a slot with this algorithm and state.c has an annex.
func needsAnnex(a Algorithm, c int64) bool {
	hasReports := a.Windowed() && c > 0
	hasOffenses := a&cooldownBit != 0 && c >= oneOffense
	return hasReports || hasOffenses
}

// annex writes an annex as an extension.
func (w *writer) annex(a *annex) {
	third := uint64(a.b)<<annexShift | uint64(a.algorithm)<<8 | extensionAnnex
	w.extension(a.slotKey, uint64(a.c), third)
}

// mergeAnnex applies a to its slot, if the shard has that. The larger word c wins, because it is
// packed so that a larger one has seen more reports or offenses.
func (s *shard) mergeAnnex(a *annex) {
	i := s.slots.find(a.slotKey, a.algorithm)
	if i < 0 {
		return
	}

	// The merge may have kept this table's own window or cooldown, which the annex does not describe.
	e := s.slots.at(i)
	describesSlot := e.state.b>>annexShift == a.b
	if describesSlot && e.state.c < a.c {
		e.state.c = a.c
		s.markDirty(e)
	}
}
