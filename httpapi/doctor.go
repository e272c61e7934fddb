package httpapi

import (
	"net/http"
)

// doctor serves GET /v1/doctor.
func (a *API) doctor(w http.ResponseWriter, r *http.Request) {
	writeJSON(w, a.node.Doctor(r.Context()))
}
