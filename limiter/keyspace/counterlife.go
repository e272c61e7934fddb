package keyspace

// Forever is the MaxLife of a key that is kept for as long as its table has room.
//
// It is an ordinary duration, 50 years, so it is stored like any other. Each use moves the
// key's End to that far ahead. The End therefore also tells how long the key has been idle.
const Forever = 50 * 365 * 24 * hour

// hour is in ms.
const hour = 60 * 60 * 1000

// LastUse returns when a key that is kept [Forever] was last used, in Unix ms. The result can be
// up to an hour late. kept is false for any other key. now is in Unix ns.
func (s CounterState) LastUse(now int64) (at int64, kept bool) {
	ms := now / nsPerMs
	if s.Expires || s.End-ms < Forever/2 {
		return 0, false
	}
	at = s.End - Forever
	if at > ms+24*hour {
		at -= Forever / 16 // release 0.3 has added that to the life of a value
	}
	return at, true
}

// Prolonged returns s with the End of a key that may be idle for maxLife ms from now, unless s has
// an expiry. The key gets a little more, so that most reads change nothing.
func (s CounterState) Prolonged(now, maxLife int64) CounterState {
	if s.Expires {
		return s
	}
	ms := now / nsPerMs
	lastUse, kept := s.LastUse(now)
	switch {
	case maxLife == Forever && lastUse < ms:
		s.End = ms + Forever + hour
	case maxLife == Forever:
	case kept || s.End < ms+maxLife:
		s.End = ms + maxLife + maxLife/16
	}
	return s
}

// Used returns a plain counter after a client has used it with the given [CounterOp.MaxLife].
func (s CounterState) Used(now, maxLife int64) CounterState {
	// A short life stays, because it may stand in for a lost expiry; see LocalLife.
	shortLived := s.End-now/nsPerMs <= 2*LocalLife
	if s.Expires || shortLived || maxLife == 0 {
		return s
	}
	if maxLife == Forever {
		return s.Prolonged(now, Forever)
	}
	if _, kept := s.LastUse(now); kept { // the operator has set a maximum life since
		s.End = Expiry{ExpireAfter, maxLife}.end(now)
	}
	return s
}
