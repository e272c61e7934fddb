package restapi

import (
	"errors"
	"log/slog"
	"net/http"

	"github.com/murmurate/murmurate/internal/web/problem"
)

const memberPath = "/v1/members/{id}"

// forceQuery is the parameter that sets the force argument of Options.Evict.
const forceQuery = "force"

// Errors of Options.Evict, which package httpapi documents.
var (
	ErrNoMember   = errors.New("no such member")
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
		problem.Write(w, problem.Of(problem.Invalid(forceQuery, "must be 1 or left out")))
		return
	}
	switch err := a.evict(id, force); {
	case errors.Is(err, ErrNoMember):
		problem.Write(w, problem.New(http.StatusNotFound, err.Error()))
	case errors.Is(err, ErrNotEvicted):
		problem.Write(w, problem.New(http.StatusConflict, err.Error()))
	case err != nil:
		problem.Write(w, problem.Of(err))
	default:
		a.audit(r, slog.LevelInfo, "member evicted", "member", id, "force", force)
		a.clusterStatus(w, r)
	}
}
