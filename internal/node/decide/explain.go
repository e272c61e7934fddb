package decide

import (
	"github.com/murmurate/murmurate/policy"
)

// Explain implements murmurate.Node.Explain.
func (e *Engine) Explain(r policy.Request) []policy.Explanation {
	named := r.Peek && e.spell(&r) == nil // Check says what is wrong
	o := e.options.Overrides.MatchOptions(named)
	o.Key, o.DefaultKey, o.Cost = r.Key, r.DefaultKey, r.Cost
	if r.Costs != nil {
		o.Costs = *r.Costs
	}
	all := e.policies().Explain(r.Attributes, o)
	for i := range all {
		if a := &all[i].Applied; a.Key != "" {
			e.options.Overrides.AddOrigin(&all[i])
			a.Key = e.subject(a, named).String()
		}
	}
	return all
}
