package route

import (
	"github.com/murmurate/murmurate/internal/overload"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/ring"
)

// AddCall adds a call for subject to demand, unless this node can decide it without waiting. stored says
// whether the owner must have it on its disk or standby before it answers.
func (r *Router) AddCall(demand *overload.Demand, subject limiter.Subject, stored bool) {
	if !stored && r.local.Has(subject) {
		return
	}

	// The ring can name a node whose keys have been taken over. That is good enough to group calls, and
	// cheaper than asking the locator.
	members := r.view().Ring
	owner := members.Owner(ring.Partition(subject.Point()))
	if stored {
		demand.AddStoredCall(owner, members.Index(r.locator.Standby(subject)))
	} else {
		demand.AddCall(owner)
	}
}
