package guard

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/murmurate/murmurate/config/diff"
	"github.com/murmurate/murmurate/internal/node/peercall"
	"github.com/murmurate/murmurate/limiter"
)

// usageService takes the names of policies, and answers with their usage. Both are JSON.
const usageService = "limits-in-use"

// usageTimeout bounds a call of usageService, which reads all of the owner's counters.
const usageTimeout = 10 * time.Second

// usage has the tags of the counters with usage in an open period, by policy. Those of an early release,
// which do not say what their policy is, are under unknownPolicy.
type usage map[string][]uint64

const unknownPolicy = ""

func (u usage) has(r *diff.Renewal) bool {
	return slices.ContainsFunc(u[r.Policy], r.Concerns) || slices.Contains(u[unknownPolicy], r.Counter.Tag)
}

// findUndos marks the renewals that return to a counter with usage.
func (u usage) findUndos(renewals []diff.Renewal) {
	isUsed := func(c *diff.Counter) bool {
		return slices.Contains(u[c.Policy], c.Tag) || slices.Contains(u[unknownPolicy], c.Tag)
	}
	for i := range renewals {
		renewals[i].UndoIfUsed(isUsed)
	}
}

func policiesOf(renewals []diff.Renewal) (names []string) {
	for i := range renewals {
		names = append(names, renewals[i].Policies()...)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// ownUsage returns what this node's books have, whether it is their owner or not.
func (g *Guard) ownUsage(policies []string, scopeOf func(string) limiter.CounterScope) usage {
	names := map[uint64]string{0: unknownPolicy}
	for _, name := range policies {
		names[scopeOf(name).Policy] = name
	}
	used := make(usage)
	for l := range g.options.Ledger.UsedLimits() {
		name, wanted := names[l.Policy]
		if wanted && l.Generation >= scopeOf(name).Generation { // a reset has cleared the earlier generations
			used[name] = append(used[name], l.Tag)
		}
	}
	return used
}

func (g *Guard) serveUsage(_ context.Context, _ string, request []byte) ([]byte, error) {
	var policies []string
	if json.Unmarshal(request, &policies) != nil {
		return nil, errMalformed
	}
	return json.Marshal(g.ownUsage(policies, g.options.Scope))
}

// usageAnswer is what one owner says.
type usageAnswer struct {
	used usage
	// isTooOld is set if the owner runs release 0.7, which cannot tell.
	isTooOld bool
}

func (g *Guard) callUsage(ctx context.Context, member string, policies []string) (answer usageAnswer, err error) {
	request, _ := json.Marshal(policies) // strings cannot fail
	body, err := g.options.Calls.Call(ctx, member, usageService, request, usageTimeout)
	if errors.Is(err, peercall.ErrNoService) {
		return usageAnswer{isTooOld: true}, nil
	}
	if err == nil {
		err = json.Unmarshal(body, &answer.used)
	}
	return answer, err
}

// doubt says why the cluster may have more usage than the node has found. It is zero if there is none.
type doubt struct {
	reason string
	// passes is set if asking again later can end it.
	passes bool
}

// askUsage returns the usage in the cluster, as far as it decides about renewals.
func (g *Guard) askUsage(ctx context.Context, renewals []diff.Renewal) (usage, doubt) {
	open := slices.DeleteFunc(slices.Clone(renewals), func(r diff.Renewal) bool { return len(r.StartOver) == 0 })
	if len(open) == 0 {
		return nil, doubt{}
	}
	policies := policiesOf(open)
	own := g.ownUsage(policies, g.options.Scope)
	withAnswers := func(answers map[string]usageAnswer) usage {
		all := maps.Clone(own)
		for _, answer := range answers {
			for name, tags := range answer.used {
				all[name] = slices.Concat(all[name], tags)
			}
		}
		return all
	}
	isDecided := func(answers map[string]usageAnswer) bool {
		all := withAnswers(answers)
		all.findUndos(open)
		return !slices.ContainsFunc(open, func(r diff.Renewal) bool { return r.MayUndo || (!r.Undo && !all.has(&r)) })
	}
	if isDecided(nil) {
		return own, doubt{}
	}

	ask := func(member string) (usageAnswer, error) { return g.callUsage(ctx, member, policies) }
	answers, silent := poll(ctx, g.options.Owners, ask, isDecided)
	used := withAnswers(answers)
	for member, answer := range answers {
		if answer.isTooOld {
			return used, doubt{reason: "node " + member + " runs an earlier release"}
		}
	}
	switch {
	case len(silent) > 0:
		return used, doubt{reason: "these nodes do not answer: " + strings.Join(silent, ", "), passes: true}
	case g.options.Isolated():
		return used, doubt{reason: "this node has not reached its cluster", passes: true}
	}
	return used, doubt{}
}
