package httpapi

import (
	"errors"
	"net/http"

	"github.com/murmurate/murmurate/httpapi/response"
	"github.com/murmurate/murmurate/internal/access"
	"github.com/murmurate/murmurate/internal/budget"
	"github.com/murmurate/murmurate/internal/httpsyntax"
	"github.com/murmurate/murmurate/policy"
)

// check serves POST /v1/check.
func (a *API) check(w http.ResponseWriter, r *http.Request) { a.serveCheck(w, r, false) }

// explainedCheck serves POST /v1/check?explain=1.
func (a *API) explainedCheck(w http.ResponseWriter, r *http.Request) { a.serveCheck(w, r, true) }

// serveCheck decides one check and writes the response, with an explanation if explain is set.
func (a *API) serveCheck(w http.ResponseWriter, r *http.Request, explain bool) {
	buf := getBuffers()
	defer buf.release()
	c, ok := a.readCheck(buf, w, r, decodeCheck)
	if !ok {
		return
	}
	var explained []byte
	if explain {
		if onlyReads := c.Peek && !c.Receipt; !onlyReads && !a.permit(w, r, access.Check) {
			return
		}
		var err error
		explained, err = a.explanation(&c.Request)
		if err != nil {
			response.WriteProblem(w, response.ProblemOf(err))
			return
		}
	}
	c.CachesDenials = cachesDenials(r)
	d, err := a.node.Check(budget.CallerContext(r), c.Request)
	if errors.Is(err, policy.ErrInput) {
		if explained != nil { // the explanation shows which policy caused the error
			writeJSON(w, undecidedCheck{response.ProblemOf(err), explained})
			return
		}
		response.WriteProblem(w, response.ProblemOf(err))
		return
	}
	c.restoreZeroCost(&d)
	if explained != nil {
		explained = append([]byte(`"explain":`), explained...)
	}
	a.writeDecision(w, buf, &d, response.StatusOf(&d), explained, failureField(&d, err), a.strictnessField(r))
}

// failureField returns the JSON field that says why the limiter could not decide, or nil if it
// could. err is the error of the check.
func failureField(d *policy.Decision, err error) []byte {
	if err == nil || !response.Undecided(d) {
		return nil
	}
	return httpsyntax.AppendString(nil, `"detail":`, err.Error())
}

// restoreZeroCost adjusts d if the caller asked for cost 0, which is evaluated as a peek of
// cost 1.
func (c *checkRequest) restoreZeroCost(d *policy.Decision) {
	if c.free {
		policy.FinishZeroCost(d)
	}
}

// writeDecision responds with d.
//
// extra holds more JSON fields to add to the decision's.
func (a *API) writeDecision(w http.ResponseWriter, buf *buffers, d *policy.Decision, status int, extra ...[]byte) {
	a.writeDecisionHead(w, d, status)
	buf.response = appendDecision(buf.response, d)
	for _, fields := range extra {
		buf.response = addFields(buf.response, fields)
	}
	buf.response = append(buf.response, '\n')
	_, _ = w.Write(buf.response) // fails only if the client has gone
}

// writeDecisionHead writes the status and headers for d. A decision must not be cached,
// because an admission is valid only once.
func (a *API) writeDecisionHead(w http.ResponseWriter, d *policy.Decision, status int) {
	h := w.Header()
	h["Content-Type"] = httpsyntax.JSONType
	h["Cache-Control"] = httpsyntax.NoStore
	a.headers.Write(h, d, status != http.StatusOK)
	w.WriteHeader(status)
}
