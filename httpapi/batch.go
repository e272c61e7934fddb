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

// checkBatch serves POST /v1/check/batch. An invalid item gets an error as its result, and the
// other items are still decided.
func (a *API) checkBatch(w http.ResponseWriter, r *http.Request) {
	if r.Header.Get("Content-Type") == wire.MediaType {
		a.clientBatch(w, r)
		return
	}
	buf := getBuffers()
	defer buf.release()
	body, err := buf.read(w, r)
	if errors.Is(err, errBodySize) {
		err = errBatchSize
	}
	if err != nil {
		writeProblem(w, problemOf(err))
		return
	}
	buf.items, err = decodeBatch(buf.items, body)
	if err != nil {
		writeProblem(w, problemOf(err))
		return
	}
	items, set := buf.items, a.node.Policies()
	for i := range items {
		item := &items[i]
		if item.err == nil {
			item.err = a.prepare(&item.checkRequest, set)
		}
		if item.err == nil {
			buf.checks = append(buf.checks, item.Request)
		}
	}
	if len(buf.checks) > 0 {
		buf.outcomes = a.checkAll(r.Context(), buf.outcomes, buf.checks)
	}
	writeResults(w, items, buf.outcomes)
}

// checkAll decides rs. It reuses the memory of old if the node supports that.
func (a *API) checkAll(ctx context.Context, old []policy.Outcome, rs []policy.Request) []policy.Outcome {
	if n, ok := a.node.(interface {
		CheckAllInto(context.Context, []policy.Outcome, []policy.Request) []policy.Outcome
	}); ok {
		return n.CheckAllInto(ctx, old, rs)
	}
	return a.node.CheckAll(ctx, rs)
}

// batchResponses pools the response buffers of batches. It is separate from bufferPool: many
// batches may be waiting for other nodes but few are being encoded, so these buffers stay in
// the CPU cache.
var batchResponses = sync.Pool{New: func() any { return new([]byte) }}

// writeResults writes the response to a batch.
func writeResults(w http.ResponseWriter, items []batchItem, outcomes []policy.Outcome) {
	response := batchResponses.Get().(*[]byte)
	*response = appendResults((*response)[:0], items, outcomes)
	h := w.Header()
	h["Content-Type"] = jsonType
	h["Cache-Control"] = noStore
	h.Set("Content-Length", strconv.Itoa(len(*response)))
	_, _ = w.Write(*response) // fails only if the client has gone
	if cap(*response) <= maxPooled {
		batchResponses.Put(response)
	}
}

// appendResults appends the response to a batch. outcomes has one entry for each valid item.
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
		item.restoreZeroCost(&outcome.Decision)
		b = addFields(appendDecision(b, &outcome.Decision), failureField(&outcome.Decision, outcome.Err))
	}
	return append(b, "]}\n"...)
}

// appendItemError appends {"error":...} with the problem that the item would get as a single
// check.
func appendItemError(b []byte, i int, err error) []byte {
	encoded, _ := json.Marshal(problemOf(prefixField(fmt.Sprintf("checks[%d]", i), err))) // strings cannot fail
	b = append(b, `{"error":`...)
	b = append(b, encoded...)
	return append(b, '}')
}

var errBatchSize = newProblem(http.StatusRequestEntityTooLarge, errBodySize.Detail+"; send fewer checks at once")
