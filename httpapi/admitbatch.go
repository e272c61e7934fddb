package httpapi

import (
	"context"
	"net/http"
	"sync"

	"github.com/murmurate/murmurate/httpapi/internal/jsonreader"
	"github.com/murmurate/murmurate/httpapi/response"
	"github.com/murmurate/murmurate/internal/budget"
	"github.com/murmurate/murmurate/policy"
)

// admissionBatch has at most as many items as a node decides under one deadline. A longer batch
// could wait twice for a slow owner.
var admissionBatch = batchFormat{field: "admissions", maxItems: 128, example: `{"admissions":[` + exampleAdmit + `]}`}

// admitBatch serves POST /v1/admit/batch. Once it has decided an item it answers 200, so any
// problem tells the caller that nothing was charged.
func (a *API) admitBatch(w http.ResponseWriter, r *http.Request) {
	buf := getBuffers()
	defer buf.release()
	body, err := admissionBatch.read(buf, w, r)
	if err != nil {
		response.WriteProblem(w, response.ProblemOf(err))
		return
	}
	var calls []*admitCall
	var item jsonreader.Reader
	err = admissionBatch.decode(&item, body, func() error {
		c := readAdmitCall(&item)
		c.CachesDenials = cachesDenials(r)
		calls = append(calls, c)
		return c.invalid
	})
	if err != nil {
		response.WriteProblem(w, response.ProblemOf(err))
		return
	}
	a.admitAll(budget.CallerContext(r), buf, calls)
	writeResults(w, len(calls), a.strictnessField(r), func(b []byte, i int) []byte {
		if calls[i].invalid != nil {
			return admissionBatch.appendError(b, i, calls[i].invalid)
		}
		return a.appendAnswer(b, calls[i], &buf.recorder)
	})
}

// admitAll decides the calls of a batch concurrently, so that their waits do not add up. Plain
// checks go to the node together, and each other call gets a goroutine.
func (a *API) admitAll(ctx context.Context, buf *buffers, calls []*admitCall) {
	buf.beginBatch()
	readsTokens := a.node.Policies().Uses(policy.KeyJWT)
	together := make([]*admitCall, 0, len(calls))
	var others sync.WaitGroup
	for _, c := range calls {
		if readsTokens && !c.hasRate {
			// Even matching the policies may wait, for the keys of the token's issuer.
			others.Go(func() {
				if a.prepareAdmit(c) {
					a.decideAdmit(ctx, c)
				}
			})
			continue
		}
		if !a.prepareAdmit(c) {
			continue
		}
		// The node's batches take no leases, and do not deduct what enclosing middleware has charged.
		if c.needsLease || c.described.Record.IsNested() {
			others.Go(func() { a.decideAdmit(ctx, c) })
			continue
		}
		together = append(together, c)
		buf.checks = append(buf.checks, c.Request)
	}
	if len(together) > 0 {
		buf.outcomes = a.node.CheckAllInto(ctx, buf.outcomes, buf.checks)
	}
	for i, c := range together {
		c.grant.Decision = buf.outcomes[i].Decision
		c.checkErr = buf.outcomes[i].Err
	}
	others.Wait()
}
