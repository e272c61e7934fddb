package replica

import (
	"cmp"
	"slices"
	"time"

	"github.com/murmurate/murmurate/limiter"
)

// Config configures a [Replica].
type Config struct {
	// Node is this node's ID.
	Node string
	// Process is a random number that no other process has, nor an earlier run of this node.
	Process uint64
	// Stored is set if the caller saves what TakeUnsaved returns.
	Stored bool
	// Confined, if not nil, reports whether a value holds only in the cluster in which it was set; see
	// [Replica.Enter]. Such a record must be permanent, and never be removed.
	Confined func(value []byte) bool
}

// Override is an override that is in force.
type Override struct {
	Subject limiter.Subject
	// Value must not be modified.
	Value []byte
	// Counter and Node together are the override's version.
	Counter uint64
	Node    string
	// Expires is when the override ends, or Never.
	Expires time.Duration
}

// Output is what the caller has to pass on after a step.
type Output struct {
	// Changed has the subjects whose override was set, replaced, removed or has expired.
	Changed []limiter.Subject
	// PutAside names, once for each other cluster, a node of it that has made a confined record.
	PutAside []string
}

// Stats describes the size of a Replica.
type Stats struct {
	InForce, Dormant, Tombstones int
	// EndedRanges is the number of ranges of serial numbers that are known to have ended.
	EndedRanges int
	// Logged is the length of the change log.
	Logged int
	// Counter is the highest version counter seen.
	Counter uint64
}

// Replica is one node's copy of the overrides. It is not safe for concurrent use.
//
// These invariants hold between steps:
//   - The change log has the latest change of each record and each range of ended.
//   - tally counts the records by their state.
type Replica struct {
	config  Config
	records map[limiter.Subject]*record
	tally   [states]int
	ended   endedSet
	changes changeLog
	counter uint64 // highest version counter seen
	issued  uint64 // how many serial numbers this process has issued
	// sweepAt is when Sweep is due.
	sweepAt time.Duration
	output  Output
	storage
	confinement
}

// New returns an empty Replica.
func New(config Config) *Replica {
	return &Replica{
		config:      config,
		records:     make(map[limiter.Subject]*record),
		ended:       endedSet{byProcess: make(map[uint64][]serialRange)},
		storage:     storage{unsaved: make(map[limiter.Subject]struct{}), unsavedRanges: make(map[serial]struct{})},
		confinement: confinement{byCluster: make(map[uint64]latestUpdates)},
	}
}

// TakeOutput returns what has happened since its last call.
func (r *Replica) TakeOutput() Output {
	output := r.output
	r.output = Output{}
	return output
}

// Stats returns the replica's size.
func (r *Replica) Stats() Stats {
	return Stats{
		InForce:     r.tally[inForce],
		Dormant:     r.tally[dormant],
		Tombstones:  r.tally[tombstone],
		EndedRanges: r.ended.count,
		Logged:      len(r.changes.log),
		Counter:     r.counter,
	}
}

// Get returns the override for subject, if one is in force.
func (r *Replica) Get(subject limiter.Subject) (Override, bool) {
	held := r.records[subject]
	if held == nil || held.state != inForce {
		return Override{}, false
	}
	return held.override(subject), true
}

// All returns the overrides in force, sorted by subject.
func (r *Replica) All() []Override {
	all := make([]Override, 0, r.tally[inForce])
	for subject, held := range r.records {
		if held.state == inForce {
			all = append(all, held.override(subject))
		}
	}
	slices.SortFunc(all, func(a, b Override) int { return compareSubjects(a.Subject, b.Subject) })
	return all
}

func (r *record) override(subject limiter.Subject) Override {
	return Override{Subject: subject, Value: r.value, Counter: r.counter, Node: r.node, Expires: r.expires}
}

func compareSubjects(a, b limiter.Subject) int {
	return cmp.Or(cmp.Compare(a.Hi, b.Hi), cmp.Compare(a.Lo, b.Lo))
}

// subjectsWhere returns the subjects of the records that match. They are sorted, so that the same steps
// always give the same change log.
func (r *Replica) subjectsWhere(matches func(limiter.Subject, *record) bool) []limiter.Subject {
	var subjects []limiter.Subject
	for subject, held := range r.records {
		if matches(subject, held) {
			subjects = append(subjects, subject)
		}
	}
	slices.SortFunc(subjects, compareSubjects)
	return subjects
}

// hold makes next the record of subject in memory. If next is nil, it deletes the record.
func (r *Replica) hold(subject limiter.Subject, next *record) {
	old := r.records[subject]
	if (old != nil && old.state == inForce) || (next != nil && next.state == inForce) {
		r.output.Changed = append(r.output.Changed, subject)
	}
	if old != nil {
		r.tally[old.state]--
	}
	if next == nil {
		delete(r.records, subject)
		return
	}

	r.records[subject] = next
	r.tally[next.state]++
	if next.state == inForce {
		r.sweepAt = min(r.sweepAt, next.expires)
	}
}

// put makes next the record of subject, and has it sent to the peers and saved.
func (r *Replica) put(subject limiter.Subject, next *record) {
	r.hold(subject, next)
	r.logRecord(subject)
	r.markUnsaved(subject)
}

// drop deletes the record of subject from memory and disk. The peers are not told.
func (r *Replica) drop(subject limiter.Subject) {
	r.hold(subject, nil)
	r.markUnsaved(subject)
}
