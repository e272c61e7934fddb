package ledger

import (
	"github.com/murmurate/murmurate/internal/durable"
	"github.com/murmurate/murmurate/limiter"
)

// A backup can have calls that are still in doubt, and a restore must not bring back one that was undone.
// So these calls are not rolled back, and the void of one leaves a tombstone for each entry that it has changed.

// NoteBackup follows [Machine.Export] in the same step. A failover can lose calls of the backup until
// the Pending has finished. That is nil if the partition has had no recent call.
func (m *Machine) NoteBackup(now limiter.Instant, p int) (*Pending, error) {
	d, err := m.begin(now, p)
	if err != nil {
		return nil, err
	}
	var lastTicket int64
	for key, value := range d.h.entries.all {
		if kindOf(key) == kindTicket {
			// A share's tickets last much longer, and would make all voids of the next weeks leave tombstones.
			lastTicket = max(lastTicket, min(value.End, now.Wall+ticketLife+clockMargin))
		}
	}
	if lastTicket <= now.Wall && len(m.waiting[p]) == 0 {
		return nil, nil
	}
	if lastTicket > d.get(m.exportedKey(p)).End {
		d.set(m.exportedKey(p), Value{End: lastTicket})
	}
	m.forbidRollback(p)
	d.publish()
	return d.await(), nil
}

// mayBeInBackup reports whether a backup was made after the check that the call voids.
func (d *draft) mayBeInBackup() bool {
	ticket := d.get(d.ticketKey())
	end := ticket.End
	if stateOf(ticket) == ticketRepeat {
		end -= repeatWindow // the charge is that of an earlier attempt
	}
	return end <= d.get(d.m.exportedKey(d.h.partition)).End
}

// leaveTombstones follows the void of a check with the given charges.
func (d *draft) leaveTombstones(earlier earlierCall, charges []charge) {
	if earlier.id.Exists() {
		d.set(voidedKey(earlier.id.Key), Value{End: earlier.id.End})
	}
	if earlier.receipt.exists() {
		d.set(voidedKey(earlier.receipt.key), Value{End: earlier.receipt.end})
	}
	for chain := range d.chains {
		d.addVoided(chain, d.chargedTo(chain, charges))
	}
}

// addVoided adds a check's cost to the tombstones of its periods. With the check, other calls may have
// spilled. So any limit of its chain can differ by the whole cost.
func (d *draft) addVoided(chain durable.Chain, cost int64) {
	for _, i := range chain {
		r := &d.rows[i]
		if r.state == rowDiscarded {
			continue
		}
		key := voidedPeriodKey(periodID{keyLimit{d.call.Subject.Lo, r.charge.tag}, r.End})
		keptUntil := d.m.o.Retention.periodKeptUntil(d.stamp.Scope.Policy, r.UsagePeriod, "")
		d.set(key, Value{End: min(keptUntil, d.now.Wall+maxResetMemory), Units: min(d.get(key).Units+cost, maxUnits)})
	}
}

// wasVoided reports whether this book has voided the check of a backup's ID or receipt.
func (d *draft) wasVoided(key Key) bool { return d.get(voidedKey(key)).Exists() }

// differsOnlyByVoids reports whether voided checks explain all that a backup has more of a period than this book.
func (d *draft) differsOnlyByVoids(id periodID, more int64) bool {
	tombstone := d.get(voidedPeriodKey(id))
	return tombstone.Exists() && more <= tombstone.Units
}
