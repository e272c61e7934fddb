package httpapi

import (
	"context"
	"encoding/json"
	"net/http"

	"github.com/murmurate/murmurate/httpapi/response"
	"github.com/murmurate/murmurate/policy"
)

// settle serves POST /v1/settle.
func (a *API) settle(w http.ResponseWriter, r *http.Request) {
	buf := getBuffers()
	defer buf.release()
	s, ok := decodeBody(buf, w, r, decodeSettlement)
	if !ok {
		return
	}
	d, skipped, err := s.applySkipping(r.Context(), a.node)
	if err != nil {
		response.WriteProblem(w, response.ProblemOf(err))
		return
	}
	// Omit the cost: if the receipt was already settled, the earlier cost stands.
	a.writeDecisionHead(w, &d, http.StatusOK)
	buf.response = appendDecisionWith(buf.response, &d, false, appendLimit)
	if len(skipped) > 0 {
		names, _ := json.Marshal(skipped) // strings cannot fail
		buf.response = addFields(buf.response, append([]byte(`"unpriced":`), names...))
	}
	buf.response = append(buf.response, '\n')
	_, _ = w.Write(buf.response) // fails only if the client has gone
}

// applySkipping is apply, but follows s.skipUnpriced, and returns the costs that it has left out.
func (s *settlement) applySkipping(ctx context.Context, node Node) (d policy.Decision, skipped []string, err error) {
	// With a usage object or a model, the node itself skips and logs such costs.
	if !s.skipUnpriced || s.costs == nil || s.fromProvider() {
		d, err = s.apply(ctx, node)
		return d, nil, err
	}
	skipped, err = policy.SkipUnpriced(*s.costs, func(costs policy.Costs) (err error) {
		attempt := settlement{receipt: s.receipt, costs: &costs}
		d, err = attempt.apply(ctx, node)
		return err
	})
	return d, skipped, err
}

// apply settles s on node. Named costs need the SettleCosts method of murmurate.Node.
func (s *settlement) apply(ctx context.Context, node Node) (policy.Decision, error) {
	if s.fromProvider() {
		return s.applyUsage(ctx, node)
	}
	if s.costs == nil {
		return node.Settle(ctx, s.receipt, s.cost)
	}
	return node.SettleCosts(ctx, s.receipt, *s.costs)
}

// applyUsage settles s, for which fromProvider is true.
func (s *settlement) applyUsage(ctx context.Context, node Node) (policy.Decision, error) {
	actual := policy.Settlement{Usage: s.usage, Model: s.model, Calls: s.calls, Partial: s.partial, SkipUnpriced: s.skipUnpriced}
	if s.costs != nil {
		actual.Costs = *s.costs
	}
	return node.SettleUsage(ctx, s.receipt, actual)
}
