package driver

import (
	"github.com/murmurate/murmurate/internal/cluster/ownership"
	"github.com/murmurate/murmurate/limiter"
)

// A side that counts apart from the cluster starts from old copies. When it returns, an owner that has
// lost nothing needs only the counters that the side has changed. The node collects those from the
// changes that it sends and receives.

// apartTable returns the table of those counters.
func (d *Driver) apartTable() *limiter.Table {
	return d.scopes[ownership.Primary].spare(&d.changedApart)
}

// noteChanges records the changes of a partition, if their scope is apart.
func (d *Driver) noteChanges(r *routing, scope ownership.Scope, p int, changes []byte) {
	if r.Apart(scope) {
		_ = d.apartTable().Update(d.o.Clock.Now(), p, changes) // receiveChanges logs malformed ones
	}
}

// inheritChanges records the changes that come with a partition's counters, which may be nil.
// They then outlast the nodes that made them.
func (d *Driver) inheritChanges(counters *payload) {
	if counters == nil || len(counters.ChangedApart) == 0 {
		return
	}
	table := d.apartTable()
	_ = table.Deposit(d.o.Clock.Now(), counters.Partition, counters.ChangedApart) // a malformed state changes nothing
	table.Close(counters.Partition)
}

// noteLastChanges records the unsent changes of a primary scope that stops being apart. previous may be nil.
func (d *Driver) noteLastChanges(previous, next *routing) {
	if previous == nil || !previous.Apart(ownership.Primary) || next.Apart(ownership.Primary) {
		return
	}
	d.o.Table.Changed(d.o.Clock.Now(), func(p int, changes []byte) {
		d.scopes[ownership.Primary].lastChange[p]++ // the replicas miss this one
		d.noteChanges(previous, ownership.Primary, p, changes)
	})
}

// separateChanges prepares for op, by recording the changes that calls have made until now.
func (d *Driver) separateChanges(op ownership.Op) {
	r := d.published.Load()
	switch {
	case r == nil:
	case op.Kind == ownership.OpMerge && r.Apart(op.Scope):
		d.closePartition(op.Scope, op.Partition) // an open partition would report the merged counters as changes
	case op.Kind == ownership.OpImport && op.Scope == ownership.Primary:
		d.closePartition(ownership.Provisional, op.Partition)
		d.closePartition(ownership.Primary, op.Partition) // until adoptChanges
	}
}

// adoptChanges adds what this node's side has counted to a partition that it is about to decide. The
// merge of the strays does that too, but can take seconds. Until then the copy from before the split
// would admit each limit once more.
func (d *Driver) adoptChanges(now limiter.Instant, p int) {
	t := d.scopes[ownership.Primary]
	h := &t.partitions[p]
	if h.imported && h.copy.Role == ownership.Owner {
		h.imported = false
		_ = t.owned.Deposit(now, p, d.apartTable().State(now, p)) // it comes from a table, so it is valid
	}
}

// forgetChanges follows the discarding of a partition's stray in the primary scope.
func (d *Driver) forgetChanges(now limiter.Instant, p int) {
	if d.changedApart != nil && !d.published.Load().Apart(ownership.Primary) {
		d.changedApart.Withdraw(now, p)
	}
}

// countersToMerge returns what the table takes of the stray that m brings. attached is nil if the stray
// is this node's own. A result of nil stands for all of that one.
func (d *Driver) countersToMerge(now limiter.Instant, m ownership.Merge, attached *payload) *payload {
	p := m.Partition
	wouldUndo := m.OwnedIn != 0 && d.loweredIn[p].Load() > m.OwnedIn
	switch {
	case wouldUndo:
		return &payload{Partition: p}
	case m.OnlyChanges && attached == nil:
		return &payload{Partition: p, State: d.apartTable().State(now, p)}
	}
	return attached
}
