package driver

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/murmurate/murmurate/internal/cluster/base"
	"github.com/murmurate/murmurate/internal/cluster/ledger"
	"github.com/murmurate/murmurate/internal/cluster/ownership"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/ring"
)

// The reasons why a node cannot read or restore the quotas of a partition.
var (
	errMoving     = errors.New("partitions are changing owner")
	errNoMajority = errors.New("it does not reach a majority of the members")
	errIncomplete = errors.New("a member that may have newer counts is down: start it, or evict it if it is gone for good")
)

// exclusiveTerm returns the partition's term if this node has all its counts and is the only node
// that decides them. Otherwise the error says why not.
func (o *Owner) exclusiveTerm(p int) (term uint64, err error) {
	if o.driver == nil {
		return 0, nil
	}
	r, now := o.driver.published.Load(), o.driver.now()
	if r == nil {
		return 0, errMoving
	}
	switch decision := r.Decide(p, ownership.Durable, now); {
	case decision.Mode == ownership.Full && !decision.Incomplete:
		return decision.Write.Term, nil
	case !r.HasLease(ownership.Primary, now) && decision.Mode != ownership.Full:
		return 0, errNoMajority
	case decision.Mode != ownership.Redirect && r.Role(ownership.Primary, p) == ownership.Owner:
		return 0, errIncomplete
	default:
		return 0, errMoving
	}
}

// open runs the partition's backlog, so that its counters can be used, and returns its
// exclusiveTerm.
func (o *Owner) open(p int) (term uint64, err error) {
	if d := o.driver; d != nil {
		d.mu.Lock()
		closed, behind := d.closed, len(d.backlog.work[p]) > 0
		d.mu.Unlock()
		if closed || behind && !d.update(func() { d.catchUp(p) }) {
			return 0, errClosed
		}
	}
	return o.exclusiveTerm(p)
}

// unchanged returns an error unless this node has owned a partition ever since term.
func (o *Owner) unchanged(p int, term uint64) error {
	now, err := o.exclusiveTerm(p)
	if err == nil && now != term {
		return errMoving
	}
	return err
}

// QuotaPartitions lists the partitions for which Quotas would succeed. The error says why
// the node cannot vouch for others that may be its own.
func (o *Owner) QuotaPartitions() (partitions []int, trouble error) {
	for p := range ring.Partitions {
		if _, err := o.exclusiveTerm(p); err == nil {
			partitions = append(partitions, p)
		} else if !errors.Is(err, errMoving) {
			trouble = err
		}
	}
	return partitions, trouble
}

// Quotas lists the quota counters and durable counters of a partition that are in use.
// Only those that the ledger has have a Tag.
func (o *Owner) Quotas(p int) ([]limiter.WindowCount, error) {
	term, err := o.open(p)
	if err != nil {
		return nil, err
	}
	now := o.clock.Now()
	counts, err := o.table.Quotas(now, p)
	if err != nil {
		return nil, errMoving
	}
	tagged := make(map[limiter.CounterID]limiter.CounterID)
	o.ledger.Step(func(m *ledger.Machine, _ limiter.Instant) {
		for id, value := range m.Entries(p) {
			if id.Algorithm == limiter.Quota {
				tagged[id.Untagged()] = id
			} else if id.Algorithm.Windowed() && value.Units > 0 && value.End > now.Wall {
				counts = append(counts, limiter.WindowCount{ID: id, Window: limiter.Window{Used: value.Units, End: value.End}})
			}
		}
	})
	for i := range counts {
		counts[i].ID = cmp.Or(tagged[counts[i].ID], counts[i].ID)
	}
	if !o.table.Has(p) { // a handoff closes the partition before it publishes that
		return nil, errMoving
	}
	return counts, o.unchanged(p, term)
}

// raiseChunk is how many counters RaiseQuotas sends to the replicas at a time.
const raiseChunk = 256

// RaiseQuotas applies [limiter.Table.Raise] to counts, and waits until the replicas have
// the result. With store it also waits for the disks. raised says which counts changed a
// counter, also after an error. The call can be repeated.
func (o *Owner) RaiseQuotas(counts []limiter.WindowCount, store bool, deadline time.Time) (raised []bool, err error) {
	store = store && o.ledger.Store() != nil
	terms := make(map[int]uint64)
	var writes []base.Kept
	for chunk := range slices.Chunk(counts, raiseChunk) {
		for _, c := range chunk {
			p := ring.Partition(c.ID.Subject.Point())
			if _, opened := terms[p]; !opened {
				if terms[p], err = o.open(p); err != nil {
					return raised, err
				}
			}
			changed, write, err := o.raise(c, store)
			if err != nil {
				return raised, err
			}
			raised, writes = append(raised, changed), append(writes, write)
		}
		if d := o.driver; d != nil && !d.update(func() { writes = d.replicateRaised(writes, chunk) }) {
			return raised, errClosed
		}
	}
	for _, wait := range writes {
		if wait == nil {
			continue
		}
		if err := wait(time.Until(deadline)); err != nil {
			return raised, err
		}
	}
	for p, term := range terms { // a node that is no longer the owner has skipped the writes
		if err := o.unchanged(p, term); err != nil {
			return raised, err
		}
	}
	return raised, nil
}

// raise raises one counter in the table, and with store on the disks. It does that also if the
// counter has not changed, because an earlier attempt may have reached only the table.
func (o *Owner) raise(c limiter.WindowCount, store bool) (raised bool, write base.Kept, err error) {
	write, err = o.ledger.Commit(func(m *ledger.Machine, now limiter.Instant) (_ *ledger.Pending, err error) {
		raised, err = o.table.Raise(now, c.ID, c.Window)
		w := o.table.Window(c.ID)
		if err != nil || !store || w.Used == 0 {
			return nil, err
		}
		entry := ledger.Entry{Key: c.ID, Value: ledger.Value{End: w.End, Units: w.Used}}
		return m.Edit(now, ring.Partition(c.ID.Subject.Point()), []ledger.Entry{entry})
	})
	switch {
	case errors.Is(err, limiter.ErrElsewhere):
		return false, nil, errMoving
	case err != nil:
		return false, nil, fmt.Errorf("restoring a quota: %w", err)
	}
	return raised, write, nil
}

// replicateRaised sends counters to their replicas, and appends what to wait for.
func (d *Driver) replicateRaised(writes []base.Kept, counts []limiter.WindowCount) []base.Kept {
	d.flush(ownership.Primary)
	asked := -1
	for _, c := range counts {
		if p := ring.Partition(c.ID.Subject.Point()); p != asked {
			asked, writes = p, append(writes, d.request(ownership.Primary, p, ownership.Durable).kept())
		}
	}
	return writes
}
