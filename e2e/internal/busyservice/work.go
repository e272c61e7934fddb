package main

import (
	"crypto/sha512"
	"net/http"
	"strconv"

	"github.com/murmurate/murmurate/httpapi"
)

// work does a fixed amount of work, so a request takes longer when it has to share the CPU.
func work(w http.ResponseWriter, r *http.Request) {
	if decision, ok := httpapi.DecisionFrom(r.Context()); ok {
		w.Header().Set("Decided-By", decision.Source.String())
	}
	rounds, _ := strconv.Atoi(r.URL.Query().Get("rounds")) // none by default
	// The tests calibrate the hash on /free, so that route does nothing else.
	if rounds > 0 && r.URL.Path == "/login" {
		makeGarbage()
	}
	var digest [sha512.Size]byte
	for range rounds {
		digest = sha512.Sum512(digest[:])
	}
	_, _ = w.Write(digest[:]) // fails only if the caller has gone
}
