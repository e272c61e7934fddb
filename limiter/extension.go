package limiter

// Released nodes reject a state that has an unknown kind of record. An extension therefore
// consists of three recordGone records of a Concurrency counter, each carrying one word. They
// ignore these, because a Concurrency counter never has a slot.
//
// The first word is the hi of a key. The lowest byte of the last has extensionAnnex set in an
// annex, and otherwise holds the flags of an idRecord.
const extensionAnnex = 0x80

// extension writes an extension.
func (w *writer) extension(key slotKey, second, third uint64) {
	for _, word := range [...]uint64{key.hi, second, third} {
		w.byte(recordGone)
		w.counter(counterKey{slotKey{lo: key.lo, hi: word}, Concurrency})
	}
}

// extension reads the rest of the extension that begins with key, and adds it to p.
func (r *reader) extension(key slotKey, p *snapshot) {
	var words [2]uint64
	for i := range words {
		if r.Uint8() != recordGone || Algorithm(r.Uint8()) != Concurrency || r.Uint64() != key.lo {
			r.Fail()
		}
		words[i] = r.Uint64()
	}
	if words[1]&extensionAnnex == 0 {
		p.ids = append(p.ids, r.id(key, words))
		return
	}
	a := annex{counterKey{key, Algorithm(words[1] >> 8)}, int64(words[1]) >> annexShift, int64(words[0])}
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
	// b is the slot's state.b >> annexShift, which tells its window or cooldown from another.
	b int64
	c int64
}

// annexShift leaves two bytes of an annex's last word for its algorithm and extensionAnnex.
const annexShift = 16

// needsAnnex reports whether a slot with this algorithm and state.c has an annex.
func needsAnnex(a Algorithm, c int64) bool {
	return (a.Windowed() && c > 0) || (a&cooldownBit != 0 && c >= oneOffense)
}

func (w *writer) annex(a *annex) {
	w.extension(a.slotKey, uint64(a.c), uint64(a.b)<<annexShift|uint64(a.algorithm)<<8|extensionAnnex)
}

// mergeAnnex applies a to its slot, if the shard has that.
func (s *shard) mergeAnnex(a *annex) {
	i := s.slots.find(a.slotKey, a.algorithm)
	if i < 0 {
		return
	}
	if e := s.slots.at(i); e.state.b>>annexShift == a.b && e.state.c < a.c {
		e.state.c = a.c
		s.markDirty(e)
	}
}
