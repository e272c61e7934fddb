package guard

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/murmurate/murmurate/config/diff"
	"github.com/murmurate/murmurate/internal/node/peercall"
)

// While an owner is silent, the pause between attempts doubles from firstRetry to lastRetry.
const firstRetry, lastRetry = 50 * time.Millisecond, 30 * time.Second

// Watch finishes the comparison for a node that could not reach the owners, and reports the node's
// deployment to each owner. It returns the refusal if the node must stop, or nil once ctx has ended.
func (g *Guard) Watch(ctx context.Context) error {
	var reported reporter
	pause := firstRetry
	for {
		compare := g.compareLate
		if _, pending := g.reviews(); pending != nil {
			compare = g.resolvePending
		}
		compared, err := compare(ctx)
		if err != nil {
			return err
		}
		told := reported.tellOwners(ctx, g)

		var retry <-chan time.Time
		if !compared || !told {
			retry = time.After(pause)
		}
		select {
		case <-ctx.Done():
			return nil
		case <-g.wake:
			pause = firstRetry
		case <-retry:
			pause = min(2*pause, lastRetry)
		}
	}
}

// resolvePending reviews the proposal with which the node has started again. done is as for compareLate.
func (g *Guard) resolvePending(ctx context.Context) (done bool, refusal error) {
	_, pending := g.reviews()
	if pending == nil {
		return false, nil
	}
	r := g.Review(ctx, pending.proposal)

	g.mu.Lock()
	defer g.mu.Unlock()
	if g.pending != pending || r.doubt.passes { // a reload came in between, or an owner is still silent
		return false, nil
	}
	if refusal = r.Refusal(); refusal != nil {
		g.pending = nil // so that no reload ends the suspension
		return true, refusal
	}
	g.adoptNewLocked(r)
	return true, nil
}

// compareLate reviews the deployment in force if it is unchecked. done is false if it should be called
// again although the members stay the same.
func (g *Guard) compareLate(ctx context.Context) (done bool, refusal error) {
	adopted, _ := g.reviews()
	if !adopted.next.Unchecked || !g.mayRenew(adopted.next) || len(g.options.Owners()) == 0 {
		return true, nil
	}
	r := g.Review(ctx, adopted.proposal)

	g.mu.Lock()
	defer g.mu.Unlock()
	refusal = r.Refusal()
	switch {
	case g.adopted != adopted: // a reload came in between
		return false, nil
	case !r.answered:
		return false, nil
	case refusal != nil && r.doubt != doubt{} && !g.gate.IsShut(): // only a fact may stop a node that serves its quotas
		return false, nil
	case refusal != nil:
		g.gate.refuseLocked()

		// Otherwise the next start would take the refused deployment for the node's history.
		g.record.Own = &diff.Deployment{Unchecked: true}
		g.saveLocked()
		return true, refusal
	}
	r.replaced = slices.Concat(r.replaced, adopted.replaced)
	g.adoptLocked(r)
	g.gate.openLocked()
	return !r.next.Unchecked, nil
}

// reporter knows which owners have the report of a review.
type reporter struct {
	review *Review
	told   map[string]bool
}

// tellOwners exchanges reports with the owners that it has not told yet. done is false if one is silent.
func (r *reporter) tellOwners(ctx context.Context, g *Guard) (done bool) {
	adopted, _ := g.reviews()
	if adopted == nil {
		return true
	}
	if r.review != adopted {
		*r = reporter{review: adopted, told: make(map[string]bool)}
	}
	request := []byte{}
	if own, found := adopted.report(); found {
		request, _ = json.Marshal(own) // strings and numbers cannot fail
	} else if !g.options.HasDisk {
		return true // it has nothing to tell, and nowhere to keep what it would hear
	}

	owners := g.options.Owners()
	maps.DeleteFunc(r.told, func(name string, _ bool) bool { return !slices.Contains(owners, name) })
	untold := slices.DeleteFunc(owners, func(name string) bool { return r.told[name] })
	answers := askEach(untold, func(member string) (record, error) {
		answer, err := g.callRecord(ctx, member, request)
		if errors.Is(err, peercall.ErrNoService) {
			return record{}, nil // it runs release 0.7, and keeps no reports
		}
		return answer, err
	})

	// An owner with a new directory thus gets the reports of members that have gone.
	for member, answer := range answers {
		r.told[member] = true
		if len(answer.Reports) > 0 {
			g.remember(answer.Reports...)
		}
	}
	return len(answers) == len(untold)
}
