package httpapi

import (
	"errors"
	"log/slog"
	"net/http"

	"github.com/murmurate/murmurate/httpapi/response"
)

const memberPath = "/v1/members/{id}"

// forceQuery is the parameter that sets the force argument of Options.Evict.
const forceQuery = "force"

// Errors of Options.Evict.
var (
	// ErrNoMember means that the cluster has no member with that ID.
	ErrNoMember = errors.New("no such member")
	// ErrNotEvicted means that the member is alive, or that too few other members are
	// reachable.
	ErrNotEvicted = errors.New("not evicted")
)

// evictMember serves DELETE /v1/members/{id}, and responds with the new cluster status.
func (a *API) evictMember(w http.ResponseWriter, r *http.Request) {
	id := r.PathValue("id")
	force := false
	switch query := r.URL.Query(); {
	case !query.Has(forceQuery):
	case query.Get(forceQuery) == "1":
		force = true
	default:
		response.WriteProblem(w, response.ProblemOf(response.Invalid(forceQuery, "must be 1 or left out")))
		return
	}
	switch err := a.evict(id, force); {
	case errors.Is(err, ErrNoMember):
		response.WriteProblem(w, response.NewProblem(http.StatusNotFound, err.Error()))
	case errors.Is(err, ErrNotEvicted):
		response.WriteProblem(w, response.NewProblem(http.StatusConflict, err.Error()))
	case err != nil:
		response.WriteProblem(w, response.ProblemOf(err))
	default:
		a.audit(r, slog.LevelInfo, "member evicted", "member", id, "force", force)
		a.clusterStatus(w, r)
	}
}
