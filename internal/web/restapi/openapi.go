package restapi

import (
	"net/http"

	"github.com/murmurate/murmurate/internal/httpsyntax"
)

// openAPI serves GET /openapi.json.
func (a *API) openAPI(w http.ResponseWriter, _ *http.Request) {
	h := w.Header()
	h["Content-Type"] = httpsyntax.JSONType
	h["Cache-Control"] = httpsyntax.NoStore
	_, _ = w.Write(a.document) // fails only if the client has gone
}
