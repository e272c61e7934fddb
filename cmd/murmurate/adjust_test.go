package main

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestUnconfirmedAdjustmentNamesItsID(t *testing.T) {
	t.Parallel()
	ids := make(chan string, 2)
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		var body struct{ ID string }
		if json.NewDecoder(r.Body).Decode(&body) == nil {
			ids <- body.ID
		}
		panic(http.ErrAbortHandler)
	}))
	defer server.Close()
	code, _, stderr := invoke(t, nil, "adjust", "acme", "--policy", "plan", "--cost", "-5", "--server", server.URL)
	if len(ids) != 1 {
		t.Fatalf("%d requests: %s", len(ids), stderr)
	}
	if id := <-ids; code != exitUnreachable || id == "" || !strings.Contains(stderr, fmt.Sprintf("--id %q", id)) {
		t.Errorf("the ID was %q; exit code %d: %s", id, code, stderr)
	}
}
