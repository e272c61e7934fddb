package ledger

import (
	"slices"

	"github.com/murmurate/murmurate/cluster/ownership"
	"github.com/murmurate/murmurate/limiter"
)

// Source is the time in which the calls of a backup's counts were made. Counts from times that do not
// overlap have no call in common, so a restore can add them.
type Source struct {
	// Since is 0 if it is not known.
	Since, Until int64
}

var (
	// OwnSource is that of counts which a restore copies within the cluster.
	OwnSource = Source{Since: never, Until: never}
	// unknownSource stands in if a node of release 0.7 runs the restore.
	unknownSource = Source{Until: never}
)

// Entry returns the entry that gives s to the partition of a subject.
func (s Source) Entry(subject limiter.Subject) Entry {
	return Entry{sourceKey(subject), Value{End: never, Extra: string(s.append(nil))}}
}

// Source returns the content of an entry that [Source.Entry] has made. ok is false for any other.
func (e Entry) Source() (s Source, ok bool) {
	if e.Key != sourceKey(e.Key.Subject) {
		return s, false
	}
	f := fields{e.Extra}
	return f.source(), true
}

func (s Source) append(b []byte) []byte { return appendFields(b, uint64(s.Since), uint64(s.Until)) }

func (f *fields) source() Source { return Source{Since: int64(f.next()), Until: int64(f.next())} }

func sourceAmong(entries []Entry) Source {
	for _, e := range entries {
		if s, ok := e.Source(); ok {
			return s
		}
	}
	return unknownSource
}

// exportSource appends the source of a book's entries, if it says more than the time of the backup.
func (m *Machine) exportSource(entries []Entry, h *holding, now int64) []Entry {
	if !slices.ContainsFunc(entries, func(e Entry) bool { return isCounter(e.Key) || e.IsUsage() }) {
		return entries
	}

	// If the clock was ahead when the cluster began, its own backup must still not pass for an earlier cluster's.
	began := m.beginning(h, now)
	s := Source{Until: max(now, began)}
	if originOf(h.entries.get(m.originKey(h.partition))).imported == 0 {
		s.Since = began
	}
	if s == (Source{Until: now}) {
		return entries
	}
	return append(entries, s.Entry(m.partitionSubject(h.partition)))
}

// beginning returns when the cluster began in which a book began empty, or 0 if that is not known.
func (m *Machine) beginning(h *holding, now int64) int64 {
	o := originOf(h.entries.get(m.originKey(h.partition)))
	isOfCluster := func(p Position) bool { return p.Chain != noChain }
	switch {
	case h.version.damaged:
		return 0
	case o.began != 0:
		return o.began
	case m.isBlank(h):
		return min(m.authority.Config(ownership.Primary).Chain.Founded, now)
	case m.options.Alone && !slices.ContainsFunc(h.version.positions(), isOfCluster):
		return m.history.uptime.Began() // a node without a cluster began with its directory
	default:
		return 0
	}
}

// Release 0.7 restores counts without recording what they have inherited, also after a rollback, and damage
// can lose those records. Either changes the book's origin. So a restore adds only while the origin is as the
// last restore of this release has left it.

func accountedValue(o origin) Value {
	return Value{End: never, Units: o.imported, Extra: string(appendFields(nil, uint64(o.began)))}
}

// accountsForImports reports whether the book has a record of all usage that it has inherited.
func (d *draft) accountsForImports() bool {
	key := d.m.originKey(d.h.partition)
	o := originOf(d.get(key))
	isUnchanged := o.imported == 0 || d.get(accountedKey(key)) == accountedValue(o)
	return isUnchanged && !d.h.version.damaged
}

// noteRestore is noteImport for a restore.
func (d *draft) noteRestore() {
	accounted := d.accountsForImports()
	if d.m.isBlank(d.h) {
		d.noteBeginning()
	}
	d.noteImport()
	if key := d.m.originKey(d.h.partition); accounted {
		d.set(accountedKey(key), accountedValue(originOf(d.get(key))))
	}
}
