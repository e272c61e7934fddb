package limiter

import "sync/atomic"

// A new counter has used little of its limit, so it would be the first to be forgotten, and would
// never limit its key. It is therefore on probation for a while, during which it is not forgotten.
//
// A group divides its new counters into cohorts. The latest two are on probation, so a counter
// outlives at least one whole cohort after its own.

// cohortsPerGroup is the size of a group divided by that of a cohort. The table promises a tenth.
// The difference allows for forgetting in batches, which runs ahead of the new keys.
const cohortsPerGroup = 8

// A cell's flags store the number of its cohort modulo 3, plus 1. They store 0 once a scan has
// seen that its probation is over. A cell that no scan saw in time merely gets another probation.
const (
	cohortShift            = 6
	cohortFlags  cellFlags = 3 << cohortShift
	cohortStamps           = 3
)

// probation tracks the cohorts of a group.
type probation struct {
	cohort    atomic.Uint64 // number of the latest one
	members   atomic.Int64  // cells that have joined it
	displaced atomic.Int64  // entries that were forgotten since it began
}

// stampOf returns the flags of a cohort's cells.
func stampOf(cohort uint64) cellFlags { return cellFlags(cohort%cohortStamps+1) << cohortShift }

// startProbation puts e into the latest cohort.
func (p *probation) startProbation(e *cell) {
	e.flags = e.flags&^cohortFlags | stampOf(p.cohort.Load())
}

// updateProbation ends the probation of e if its cohort is not one of the latest two.
func (p *probation) updateProbation(e *cell) {
	// The third latest cohort has the same stamp as the next one.
	if e.flags&cohortFlags == stampOf(p.cohort.Load()+1) {
		e.flags &^= cohortFlags
	}
}

// onProbation reports whether e was on probation when it was last updated.
func (e *cell) onProbation() bool { return e.flags&cohortFlags != 0 }

// nextCohort begins a cohort, which ends the probation of the second latest.
func (p *probation) nextCohort() {
	p.members.Store(0)
	p.displaced.Store(0)
	p.cohort.Add(1)
}

// noteNewCell counts a member of the latest cohort.
func (g *group) noteNewCell() {
	members := g.members.Add(1)
	if members <= g.cells.Load()/cohortsPerGroup {
		return
	}

	// Of several calls that find the cohort complete, only one may begin the next.
	if g.members.CompareAndSwap(members, 0) {
		g.nextCohort()
	}
}

// noteDisplaced counts entries that were forgotten to make room. That also completes a cohort,
// or a few new keys with long logs would push out all others while they are on probation.
func (g *group) noteDisplaced(entries int) {
	if g.displaced.Add(int64(entries)) > g.ordinary.Load()/cohortsPerGroup {
		g.nextCohort()
	}
}
