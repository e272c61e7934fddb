package httpapi

import (
	"context"
	"net/http"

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
	d, err := s.apply(r.Context(), a.node)
	if err != nil {
		writeProblem(w, problemOf(err))
		return
	}
	// Omit the cost: if the receipt was already settled, the earlier cost stands.
	a.writeDecisionHead(w, &d, http.StatusOK)
	buf.response = append(appendDecisionWith(buf.response, &d, false, appendLimit), '\n')
	_, _ = w.Write(buf.response) // fails only if the client has gone
}

// apply settles s on node. Named costs need the SettleCosts method of murmurate.Node.
func (s *settlement) apply(ctx context.Context, node Node) (policy.Decision, error) {
	if s.costs == nil {
		return node.Settle(ctx, s.receipt, s.cost)
	}
	named, ok := node.(interface {
		SettleCosts(context.Context, string, policy.Costs) (policy.Decision, error)
	})
	if !ok {
		return policy.Decision{}, inputError("costs", "this node cannot settle named costs: give cost instead")
	}
	return named.SettleCosts(ctx, s.receipt, *s.costs)
}
