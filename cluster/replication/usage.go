package replication

import (
	"errors"
	"time"

	"github.com/murmurate/murmurate/cluster/ledger"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/ring"
)

// ReadUsage copies a partition's usage into r. It reports whether this node was the owner, with all the
// counts, for the whole time. A partition that belongs to another node or is being handed off is no
// error. An error means that this node may be the owner, but cannot be sure of the counts.
func (o *Owner) ReadUsage(p int, r *ledger.UsageReader) (owns bool, err error) {
	err = o.copyUsage(p, r)
	if errors.Is(err, errMoving) {
		return false, nil
	}
	return err == nil, err
}

func (o *Owner) copyUsage(p int, r *ledger.UsageReader) error {
	// Most partitions belong to other nodes, and this test needs no lock.
	if _, err := o.exclusiveTerm(p); err != nil {
		return err
	}

	term, err := o.open(p)
	if err != nil {
		return err
	}

	o.ledger.Step(func(m *ledger.Machine, now limiter.Instant) { r.Copy(m, now, p) })
	if !o.table.Has(p) { // a handoff closes the partition before it publishes that
		return errMoving
	}
	return o.unchanged(p, term)
}

// Erase applies [ledger.Machine.Erase], and waits until the owner's and the replicas' disks have
// the result.
func (o *Owner) Erase(fingerprint limiter.Subject, within time.Duration) (found bool, err error) {
	_, err = o.open(ring.Partition(fingerprint.Point()))
	if errors.Is(err, errMoving) {
		return false, limiter.ErrElsewhere
	}
	if err != nil {
		return false, err
	}

	stored, err := o.ledger.Commit(func(m *ledger.Machine, now limiter.Instant) (c *ledger.Pending, err error) {
		found, c, err = m.Erase(now, fingerprint)
		return c, err
	})
	if err != nil {
		return false, err
	}
	return found, stored(within)
}
