package httpapi

import (
	"context"
	"net/http"

	"github.com/murmurate/murmurate/internal/doctor"
)

// doctorNode is a [Node] that can examine its cluster, as murmurate.Node can.
type doctorNode interface {
	Doctor(ctx context.Context) doctor.Report
}

// doctor serves GET /v1/doctor.
func (a *API) doctor(w http.ResponseWriter, r *http.Request) {
	writeJSON(w, a.node.(doctorNode).Doctor(r.Context()))
}
