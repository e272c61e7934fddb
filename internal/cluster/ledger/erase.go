package ledger

import "github.com/murmurate/murmurate/limiter"

// restoredErasure is the Extra of such an entry if it is from a backup. Any text of the key in that backup
// was stored after the erasure.
const restoredErasure = "\x01"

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
	erased := Value{End: now.Wall + shareLife, Units: now.Wall}
	for key, value := range d.h.entries.all {
		if key.Subject.Lo != fingerprint.Lo { // a reset of the policy changes only Hi
			continue
		}
		switch kind := kindOf(key); {
		case kind.isCounter():
			found = true
			d.setAndPin(key, Value{})
			reset := resetKey(key.Subject, key.Tag)
			d.set(reset, Value{End: erased.End, Units: max(now.Wall, d.get(reset).Units+1)})
		case kind == kindUsage:
			u := usageOf(value, nil)
			found = found || u.key != "" || u.hasUsage()
			d.set(key, Value{})
		case kind == kindEvent, kind == kindVoided:
			d.set(key, Value{})
		}
	}
	d.set(erasedKey(fingerprint), erased)
	m.forbidRollback(d.h.partition)
	d.publish()
	return found, d.await(), nil
}
