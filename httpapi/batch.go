package httpapi

import (
	"errors"
	"net/http"

	"github.com/murmurate/murmurate/httpapi/response"
	"github.com/murmurate/murmurate/httpapi/wire"
	"github.com/murmurate/murmurate/internal/budget"
	"github.com/murmurate/murmurate/policy"
)

var checksBatch = batchFormat{field: "checks", maxItems: maxBatch, example: `{"checks":[` + exampleCheck + `]}`}

// checkBatch serves POST /v1/check/batch. An invalid item gets an error as its result, and the
// other items are still decided.
func (a *API) checkBatch(w http.ResponseWriter, r *http.Request) {
	if r.Header.Get("Content-Type") == wire.MediaType {
		a.clientBatch(w, r)
		return
	}
	buf := getBuffers()
	defer buf.release()
	body, err := checksBatch.read(buf, w, r)
	if err != nil {
		response.WriteProblem(w, response.ProblemOf(err))
		return
	}
	buf.beginBatch()
	buf.items, err = decodeBatch(buf.items, body)
	if err != nil {
		response.WriteProblem(w, response.ProblemOf(err))
		return
	}
	items := buf.items
	set := a.node.Policies()
	caches := cachesDenials(r)
	for i := range items {
		item := &items[i]
		item.CachesDenials = caches
		if item.err == nil {
			item.err = a.prepare(&item.checkRequest, set)
		}
		if item.err == nil {
			buf.checks = append(buf.checks, item.Request)
		}
	}
	if len(buf.checks) > 0 {
		buf.outcomes = a.node.CheckAllInto(budget.CallerContext(r), buf.outcomes, buf.checks)
	}
	writeDecisions(w, items, buf.outcomes, a.strictnessField(r))
}

// writeDecisions responds to a batch of checks. outcomes has one entry for each valid item.
func writeDecisions(w http.ResponseWriter, items []batchItem, outcomes []policy.Outcome, extra []byte) {
	writeResults(w, len(items), extra, func(b []byte, i int) []byte {
		item := &items[i]
		if item.err != nil {
			return checksBatch.appendError(b, i, item.err)
		}
		outcome := &outcomes[0]
		outcomes = outcomes[1:]
		if errors.Is(outcome.Err, policy.ErrInput) {
			return checksBatch.appendError(b, i, outcome.Err)
		}
		item.restoreZeroCost(&outcome.Decision)
		b = appendDecision(b, &outcome.Decision)
		return addFields(b, failureField(&outcome.Decision, outcome.Err))
	})
}
