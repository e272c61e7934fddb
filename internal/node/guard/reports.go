package guard

import (
	"cmp"
	"slices"

	"github.com/murmurate/murmurate/config/diff"
)

// maxReports bounds the reports that a node keeps. A cluster has about one for each service with quotas of its own.
const maxReports = 64

// report is a member's deployment, as it tells it to the owners. They keep it after the member has gone,
// because the next member of that service may be the only one, and have no data directory.
type report struct {
	diff.Deployment
	// Since is when the member began to run it, in Unix ns.
	Since int64 `json:"since"`
	// Replaced names the policies of the deployment that the member had before.
	Replaced []string `json:"replaced,omitempty"`
}

// report returns that of the deployment in force. found is false if the owners need none.
func (r *Review) report() (_ report, found bool) {
	told := report{Deployment: *r.next, Since: r.since, Replaced: r.replaced}

	// Only a running node protects a policy. No deploy could lift the protection of one that has gone.
	told.Counters = slices.Clone(told.Counters)
	for i := range told.Counters {
		told.Counters[i].Protected = false
	}
	return told, !told.Unchecked && len(told.Counters)+len(told.Replaced) > 0
}

// remember adds reports to the node's record.
func (g *Guard) remember(reports ...report) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.record.Reports = latestReports(slices.Concat(g.record.Reports, reports))
	if g.adopted != nil { // a start that fails must leave the directory as it was
		g.saveLocked()
	}
}

// latestReports keeps of each policy what the latest report says about it.
func latestReports(reports []report) (latest []report) {
	newestFirst := func(a, b report) int { return cmp.Compare(b.Since, a.Since) }
	superseded := make(map[string]bool)
	hasRemovals := make(map[string]bool) // they supersede no counters: another service may have taken the policy over
	for _, r := range slices.SortedStableFunc(slices.Values(reports), newestFirst) {
		r.Counters = slices.DeleteFunc(slices.Clone(r.Counters), func(c diff.Counter) bool { return superseded[c.Policy] })
		r.History = r.History.WithoutRemovals(superseded).WithoutRemovals(hasRemovals)
		for _, name := range slices.Concat(r.Policies(), r.Replaced) {
			superseded[name] = true
		}
		removals := r.History.Removals()
		for _, name := range removals {
			hasRemovals[name] = true
		}
		if len(r.Counters)+len(removals) > 0 && len(latest) < maxReports {
			latest = append(latest, r)
		}
	}
	return latest
}
