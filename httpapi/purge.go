package httpapi

import (
	"log/slog"
	"net/http"

	"github.com/murmurate/murmurate/httpapi/response"
	"github.com/murmurate/murmurate/limiter"
)

const purgePath = "/v1/counters/{origin}"

// purge serves DELETE /v1/counters/{origin}.
func (a *API) purge(w http.ResponseWriter, r *http.Request) {
	origin, _ := limiter.ParseOrigin(r.PathValue("origin")) // the node refuses the zero value
	switch counters, err := a.node.Purge(r.Context(), origin); {
	case writeIfInputError(w, err):
	case err != nil:
		a.audit(r, slog.LevelWarn, "purge not confirmed", "origin", origin.String(), "counters", counters, "error", err)
		response.WriteProblem(w, response.NewProblem(http.StatusServiceUnavailable, "not every node has purged its counters; repeat it after fixing the cause: "+err.Error()))
	default:
		a.audit(r, slog.LevelInfo, "counters purged", "origin", origin.String(), "counters", counters)
		writeJSON(w, struct {
			Origin   string `json:"origin"`
			Counters int    `json:"counters"`
		}{origin.String(), counters})
	}
}
