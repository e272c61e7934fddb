package main

import (
	"encoding/json"
	"fmt"
	"net/http"
)

type object = map[string]any

func sendJSON(w http.ResponseWriter, status int, body object) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(body)
}

// sendEvent sends a server-sent event, which is named after the type in data if there is one.
func sendEvent(w http.ResponseWriter, data object) {
	w.Header().Set("Content-Type", "text/event-stream")
	if name, ok := data["type"]; ok {
		_, _ = fmt.Fprintf(w, "event: %s\n", name)
	}
	text, _ := json.Marshal(data) // strings and numbers cannot fail
	_, _ = fmt.Fprintf(w, "data: %s\n\n", text)
	_ = http.NewResponseController(w).Flush()
}
