package ledger

import (
	"slices"
	"time"

	"github.com/murmurate/murmurate/internal/base/sched"
	"github.com/murmurate/murmurate/limiter"
)

// An owner stores the description of its own policy when a key opens a period, and when it reviews the
// partition. It does that after it has taken the partition over, after its policies have changed, and daily.
// A description applies from when it is stored, so it never changes a period that has ended.

// unusedDescriptionsLife is how long after their latest change descriptions without usage are kept.
// A restore brings them before their periods.
const unusedDescriptionsLife = int64(12 * time.Hour)

// Descriptions returns what the node's book of a partition has stored about a Scope.Policy.
func (m *Machine) Descriptions(p int, policy uint64) Descriptions {
	if m.holdings[p] == nil {
		return ""
	}
	return m.descriptionsIn(&m.holdings[p].storedBook, policy)
}

func (m *Machine) descriptionsIn(b *storedBook, policy uint64) Descriptions {
	return descriptionsOf(b.entries.get(m.descriptionsKey(b.partition, policy)))
}

// policy returns the Scope.Policy of a counter or a usage entry, and 0 for any other.
func (e Entry) policy() uint64 {
	switch {
	case e.IsUsage():
		return usagePolicyOf(e.Value)
	case isCounter(e.Key):
		return scopeOf(e.Value).Policy
	default:
		return 0
	}
}

// storeDescription stores the node's description of a policy, unless that is the latest already.
func (d *draft) storeDescription(policy uint64) {
	own, configured := d.m.options.Retention.Policies[policy]
	if !configured {
		return
	}
	stored := d.m.Descriptions(d.h.partition, policy)
	if stored.latest().saysSameAs(own) {
		return
	}
	own.Since = d.now.Wall
	all := stored.followedBy(own)
	e := Entry{d.m.descriptionsKey(d.h.partition, policy), all.value(d.now.Wall)}

	// It is not added to d.replaced. A rollback of this call must leave it, because other keys rely on it by then.
	d.changed = append(d.changed, e)
	d.m.set(&d.h.storedBook, e.Key, e.Value)
}

// restoreDescriptions adds those of a backup.
func (d *draft) restoreDescriptions(e Entry) {
	d.set(e.Key, mergedDescriptions(d.get(e.Key), e.Value, d.now.Wall))
	d.storeDescription(describedPolicy(e.Key)) // the backup's latest may be later than this cluster's
}

// ReviewDescriptions reviews the partitions that are due. It must be called regularly, and after
// [Machine.SetRetention]. It holds the lock for one partition at a time.
func (r *Runner) ReviewDescriptions() {
	var due []int
	r.Step(func(m *Machine, now limiter.Instant) { due = m.dueForReview(now) })
	var pacer sched.Pacer
	for _, p := range due {
		pacer.Pace()
		r.Step(func(m *Machine, now limiter.Instant) { m.review(now, p) })
	}
}

func (m *Machine) dueForReview(now limiter.Instant) (partitions []int) {
	for p, h := range m.holdings {
		if h != nil && h.reviewAt <= now.Wall && h.entries.len() > 0 && m.mayOwn(p) {
			partitions = append(partitions, p)
		}
	}
	return partitions
}

// review describes each policy that has usage in a partition, and deletes the descriptions of the others.
// Those of a billed policy stay, because they show a list that periods have been dropped.
func (m *Machine) review(now limiter.Instant, p int) {
	d, err := m.begin(now, p)
	if err != nil {
		return // it stays due
	}
	d.h.reviewAt = now.Wall + day
	var inUse []uint64
	var stored []Entry
	for key, value := range d.h.entries.all {
		e := Entry{key, value}
		if e.IsDescriptions() {
			stored = append(stored, e)
		} else if policy := e.policy(); !slices.Contains(inUse, policy) {
			inUse = append(inUse, policy)
		}
	}
	for _, policy := range inUse {
		d.storeDescription(policy)
	}
	for _, e := range stored {
		policy := describedPolicy(e.Key)
		isOld := now.Wall-descriptionsChangedAt(e.Value) >= unusedDescriptionsLife
		switch {
		case m.options.Retention.Billed[policy]:
			d.storeDescription(policy)
		case isOld && !slices.Contains(inUse, policy):
			d.set(e.Key, Value{})
		}
	}
	d.noteDescribed()
	if len(d.changed) > 0 {
		d.publish()
	}
}

// noteDescribed records when this release has taken a book over from an earlier one.
func (d *draft) noteDescribed() {
	stored := d.get(d.m.originKey(d.h.partition))
	if o := originOf(stored); stored.Exists() && o.described == 0 {
		o.described = d.now.Wall
		d.changed = append(d.changed, d.m.setOrigin(&d.h.storedBook, o))
	}
}
