package ledger

import (
	"github.com/murmurate/murmurate/limiter"
)

// A backup can include a check that is taken back a moment later, and a restore must not charge that check again.
// So the void that takes it back leaves tombstones: one each for its ID, its receipt and its periods.

// callTombstone returns the tombstone of an ID or a receipt that would have expired at end.
func callTombstone(end int64) Value { return Value{End: end} }

// periodTombstone returns the tombstone of a period in which checks with the given total cost were voided.
func periodTombstone(cost, end int64) Value { return Value{End: end, Units: min(cost, maxUnits)} }

func voidedCostOf(tombstone Value) int64 { return tombstone.Units }

// exportedValue returns the entry of kindExported. lastTicket is when the last ticket that the backup has seen expires.
func exportedValue(lastTicket int64) Value { return Value{End: lastTicket} }

// lastExportedTicket returns that time, or 0 if there was no recent backup.
func (d *draft) lastExportedTicket() int64 { return d.get(d.m.exportedKey(d.h.partition)).End }

// NoteBackup keeps a later restore from charging a customer for a check that was refused. That could happen so:
//
//  1. The owner charges a check.
//  2. A backup copies the count, which includes the check.
//  3. The check is refused after all, because a disk is slow or another policy denies it. Its charge is taken back.
//  4. The backup is restored. Its count is the higher one, so the charge returns.
//
// NoteBackup records which checks the backup may include, so that step 3 leaves tombstones for step 4 to find.
// It also forbids the rollback of the calls that are still waiting, because a rollback leaves none.
//
// Call it in the same step as [Machine.Export], so that no check falls between the two. Until the returned
// Pending has finished, a failover can lose calls that the backup has. It is nil if the partition has had no
// recent call.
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
		return nil, nil // no call can be taken back any more
	}
	if lastTicket > d.lastExportedTicket() {
		d.set(m.exportedKey(p), exportedValue(lastTicket))
	}
	m.forbidRollback(p)
	d.publish()
	return d.await(), nil
}

// mayBeInBackup reports whether a backup was made after the check that the call voids.
func (d *draft) mayBeInBackup() bool {
	ticket := d.get(d.ticketKey())
	end := ticket.End
	if ticketStateOf(ticket) == ticketRepeat {
		end -= repeatWindow // the charge is that of an earlier attempt
	}
	return end <= d.lastExportedTicket()
}

// leaveTombstones follows the void of a check with the given charges.
func (d *draft) leaveTombstones(earlier earlierCall, charges []charge) {
	if earlier.id.Exists() {
		d.set(voidedKey(earlier.id.Key), callTombstone(earlier.id.End))
	}
	if earlier.receipt.exists() {
		d.set(voidedKey(earlier.receipt.key), callTombstone(earlier.receipt.end))
	}
	for cascade := range d.cascades {
		d.addVoided(d.voidedCosts(cascade, d.chargedTo(cascade, charges)))
	}
}

// voidedCost is what a voided check adds to the tombstone of one period, which then lasts until end.
type voidedCost struct {
	key       Key
	cost, end int64
}

// voidedCosts returns a check's cost for each of its periods. With the check, other calls may have
// spilled. So any limit of its cascade can differ by the whole cost.
func (d *draft) voidedCosts(cascade limiter.SpillCascade, cost int64) (costs []voidedCost) {
	for _, i := range cascade {
		r := &d.rows[i]
		if r.state == rowDiscarded {
			continue
		}
		key := voidedPeriodKey(periodID{keyLimit{d.call.Subject.Lo, r.charge.tag}, r.End})
		keptUntil := d.m.options.Retention.periodKeptUntil(d.stamp.Scope.Policy, r.UsagePeriod, "")
		end := min(keptUntil, d.now.Wall+maxResetMemory)
		costs = append(costs, voidedCost{key: key, cost: cost, end: end})
	}
	return costs
}

// addVoided adds costs to the tombstones of their periods.
func (d *draft) addVoided(costs []voidedCost) {
	for _, c := range costs {
		total := voidedCostOf(d.get(c.key)) + c.cost
		d.set(c.key, periodTombstone(total, c.end))
	}
}

// wasVoided reports whether this book has voided the check of a backup's ID or receipt.
func (d *draft) wasVoided(key Key) bool { return d.get(voidedKey(key)).Exists() }

// differsOnlyByVoids reports whether voided checks explain all that a backup has more of a period than this book.
func (d *draft) differsOnlyByVoids(id periodID, more int64) bool {
	tombstone := d.get(voidedPeriodKey(id))
	return tombstone.Exists() && more <= voidedCostOf(tombstone)
}
