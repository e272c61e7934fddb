package dashboard

import (
	"encoding/json"
	"net/http"
)

// WriteError answers a request below /ui/api/ with an error in the format of the HTTP API (RFC 9457).
func WriteError(w http.ResponseWriter, status int, detail string) {
	w.Header().Set("Content-Type", "application/problem+json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(map[string]any{"type": "about:blank", "title": http.StatusText(status), "status": status, "detail": detail}) // the caller has gone
}
