package httpapi

import (
	"log/slog"
	"net/http"

	"github.com/murmurate/murmurate/httpapi/response"
	"github.com/murmurate/murmurate/policy"
)

var eraseNames = []string{"policy", "key", "attributes"}

// erase serves POST /v1/erase.
func (a *API) erase(w http.ResponseWriter, r *http.Request) {
	t, ok := a.readErasure(w, r)
	if !ok || a.refuseAbandoned(w, r) {
		return
	}
	found, err := a.node.Erase(r.Context(), t)
	if writeIfInputError(w, err) {
		return
	}
	attrs := a.targetLogAttrs(&t)
	if err != nil {
		a.audit(r, slog.LevelWarn, "erasure not confirmed", append(attrs, "error", err)...)
		response.WriteProblem(w, response.NewProblem(http.StatusServiceUnavailable, "the erasure is not confirmed; repeat it after fixing the cause: "+err.Error()))
		return
	}
	a.audit(r, slog.LevelInfo, "key erased", append(attrs, "found", found)...)
	response := struct {
		Found bool   `json:"found"`
		Hint  string `json:"hint,omitempty"`
	}{Found: found}
	if !found {
		response.Hint, _ = a.policiesFor(t.Policy).TargetHint(&t)
	}
	writeJSON(w, response)
}

// readErasure reads the body of r. If ok is false, it has answered.
func (a *API) readErasure(w http.ResponseWriter, r *http.Request) (_ policy.Target, ok bool) {
	if !fromGoClient(r) {
		t, ok := a.readTarget(w, r, eraseNames)
		return t.Target, ok
	}
	buf := getBuffers()
	defer buf.release()
	adjustment, ok := a.readClientAdjustment(buf, w, r)
	return adjustment.Target, ok
}
