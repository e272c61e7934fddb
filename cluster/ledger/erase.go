package ledger

import "github.com/murmurate/murmurate/limiter"

// An erasure is stored as a resetEntry under erasedKey.

// restoredErasure is the Extra of an erasure that is from a backup. Any text of the key in that backup
// was stored after the erasure.
const restoredErasure = "\x01"

// asRestored returns the erasure of a backup as a restore stores it.
func asRestored(erasure Value) Value {
	erasure.Extra = restoredErasure
	return erasure
}

// erasedAt returns when a key was last erased, or 0.
func (d *draft) erasedAt(subject limiter.Subject) int64 { return resetOf(d.get(erasedKey(subject))).at }

// wasErasedHere reports whether this cluster has erased a key, so that a restore must leave out its text.
func (d *draft) wasErasedHere(subject limiter.Subject) bool {
	erasure := d.live(erasedKey(subject))
	return erasure.Exists() && erasure.Extra != restoredErasure
}

// Erase deletes a key's counters, closed periods, text and undelivered events, and reports whether it had
// any. Calls whose check was made earlier do not bring them back. The error is limiter.ErrElsewhere.
func (m *Machine) Erase(now limiter.Instant, fingerprint limiter.Subject) (found bool, stored *Pending, err error) {
	d, err := m.begin(now, m.partitionOf(fingerprint))
	if err != nil {
		return false, nil, err
	}
	erasure := resetEntry{at: now.Wall, end: now.Wall + shareLife} // until then, a share may deliver earlier calls
	for key, value := range d.h.entries.all {
		if key.Subject.Lo != fingerprint.Lo { // a reset of the policy changes only Hi
			continue
		}
		switch kind := kindOf(key); {
		case kind.isCounter():
			found = true
			d.setAndPin(key, Value{})
			// The reset keeps the settlement of an earlier check from charging the key again.
			ofCounter := resetKey(key.Subject, key.Tag)
			reset := resetOf(d.get(ofCounter)).next(now.Wall, erasure.end)
			d.set(ofCounter, reset.value())
		case kind == kindUsage:
			u := usageOf(value, nil)
			found = found || u.key != "" || u.hasUsage()
			d.set(key, Value{})
		case kind == kindEvent, kind == kindVoided, isInheritedKey(key):
			d.set(key, Value{})
		}
	}
	d.set(erasedKey(fingerprint), erasure.value())
	m.forbidRollback(d.h.partition)
	d.publish()
	return found, d.await(), nil
}
