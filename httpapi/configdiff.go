package httpapi

import (
	"encoding/json"
	"net/http"

	"github.com/murmurate/murmurate/config/diff"
	"github.com/murmurate/murmurate/httpapi/response"
)

// configDiff serves POST /v1/config/diff.
func (a *API) configDiff(w http.ResponseWriter, r *http.Request) {
	buf := getBuffers()
	defer buf.release()
	next, ok := decodeBody(buf, w, r, decodeOutline)
	if !ok {
		return
	}
	diff, err := a.compare(next)
	if err != nil {
		response.WriteProblem(w, response.ProblemOf(err))
		return
	}
	writeJSON(w, diff)
}

// decodeOutline ignores unknown fields, because the command may be newer than the node.
func decodeOutline(body []byte) (diff.Outline, error) {
	var o diff.Outline
	err := json.Unmarshal(body, &o)
	if err != nil || len(o.Policies) == 0 || len(o.Counters) == 0 {
		return o, response.Invalid("", "must be the outline of a configuration: run `murmurate config diff FILE`, which sends one")
	}
	return o, nil
}
