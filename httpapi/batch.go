package httpapi

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"sync"

	"github.com/murmurate/murmurate/internal/web/wire"
	"github.com/murmurate/murmurate/policy"
)

// checkBatch serves POST /v1/check/batch. Items that are no checks are
// answered in their place; the others are decided.
func (a *API) checkBatch(w http.ResponseWriter, r *http.Request) {
	if r.Header.Get("Content-Type") == wire.MediaType {
		a.clientBatch(w, r)
		return
	}
	x := newExchange()
	defer x.release()
	body, err := x.read(w, r)
	if errors.Is(err, errBodySize) {
		err = errBatchSize
	}
	if err != nil {
		writeProblem(w, problemOf(err))
		return
	}
	x.items, err = decodeBatch(x.items, body)
	if err != nil {
		writeProblem(w, problemOf(err))
		return
	}
	items, set := x.items, a.node.Policies()
	for i := range items {
		item := &items[i]
		if item.err == nil {
			item.err = a.prepare(&item.checkRequest, set)
		}
		if item.err == nil {
			x.checks = append(x.checks, item.Request)
		}
	}
	if len(x.checks) > 0 {
		x.outcomes = a.checkAll(r.Context(), x.outcomes, x.checks)
	}
	writeResults(w, items, x.outcomes)
}

// checkAll uses the memory of old outcomes again, if the node can.
func (a *API) checkAll(ctx context.Context, old []policy.Outcome, rs []policy.Request) []policy.Outcome {
	if n, ok := a.node.(interface {
		CheckAllInto(context.Context, []policy.Outcome, []policy.Request) []policy.Outcome
	}); ok {
		return n.CheckAllInto(ctx, old, rs)
	}
	return a.node.CheckAll(ctx, rs)
}

// batchAnswers are apart from the exchanges: of many batches that wait for other nodes few are
// being answered, so these stay in the processor's cache.
var batchAnswers = sync.Pool{New: func() any { return new([]byte) }}

func writeResults(w http.ResponseWriter, items []batchItem, outcomes []policy.Outcome) {
	answer := batchAnswers.Get().(*[]byte)
	*answer = appendResults((*answer)[:0], items, outcomes)
	h := w.Header()
	h["Content-Type"] = jsonType
	h["Cache-Control"] = noStore
	h.Set("Content-Length", strconv.Itoa(len(*answer)))
	_, _ = w.Write(*answer) // the client has gone: nobody to tell
	if cap(*answer) <= maxPooled {
		batchAnswers.Put(answer)
	}
}

// appendResults appends the answer to a batch. outcomes are those of the
// items without error.
func appendResults(b []byte, items []batchItem, outcomes []policy.Outcome) []byte {
	b = append(b, `{"results":[`...)
	for i := range items {
		if i > 0 {
			b = append(b, ',')
		}
		item := &items[i]
		if item.err != nil {
			b = appendItemError(b, i, item.err)
			continue
		}
		outcome := &outcomes[0]
		if outcomes = outcomes[1:]; errors.Is(outcome.Err, policy.ErrInput) {
			b = appendItemError(b, i, outcome.Err)
			continue
		}
		item.asAsked(&outcome.Decision)
		b = appendDecision(b, &outcome.Decision)
	}
	return append(b, "]}\n"...)
}

// appendItemError appends {"error":...} with the problem that the item alone
// would have been answered with.
func appendItemError(b []byte, i int, err error) []byte {
	encoded, _ := json.Marshal(problemOf(within(fmt.Sprintf("checks[%d]", i), err))) // of strings: cannot fail
	b = append(b, `{"error":`...)
	b = append(b, encoded...)
	return append(b, '}')
}

var errBatchSize = newProblem(http.StatusRequestEntityTooLarge, errBodySize.Detail+"; send fewer checks at once")
