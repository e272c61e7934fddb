package httpapi

import (
	_ "embed"
	"net/http"

	"github.com/murmurate/murmurate/internal/httpsyntax"
) // for openapi.json

// openAPI serves GET /openapi.json.
func (a *API) openAPI(w http.ResponseWriter, _ *http.Request) {
	h := w.Header()
	h["Content-Type"] = httpsyntax.JSONType
	h["Cache-Control"] = httpsyntax.NoStore
	_, _ = w.Write(openAPIDocument) // fails only if the client has gone
}

// openAPIDocument describes every route in OpenAPI 3.1. Its response objects allow additional
// properties, since fields may be added. Tests check that it and the handlers agree.
//
//go:embed openapi.json
var openAPIDocument []byte
