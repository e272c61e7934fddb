package main

import (
	"encoding/json"
	"os"
	"path/filepath"
	"testing"

	"github.com/murmurate/murmurate/internal/cli/suggest"
)

// Replay denies what a suggestion says, which is at most 1% of the addresses, and more for a tighter one.
func TestSuggestionReplays(t *testing.T) {
	t.Parallel()
	const log = "../../../shared/data/access.log.gz"
	if _, err := os.Stat(log); err != nil {
		t.Skip("the sample log is absent")
	}
	runJSON := func(result any, args ...string) {
		t.Helper()
		code, stdout, stderr := invoke(t, []string{"GOGC=100"}, append(args, log, "-o", "json")...) // leave the collector of the tests alone
		if err := json.Unmarshal([]byte(stdout), result); code != exitOK || err != nil {
			t.Fatalf("%v: exit code %d, %v: %s", args, code, err, stderr)
		}
	}
	deniedClients := func(flags ...string) int {
		t.Helper()
		var suggested struct {
			Config string
			Denied suggest.Denied
		}
		runJSON(&suggested, append([]string{"suggest"}, flags...)...)
		file := filepath.Join(t.TempDir(), "suggested.yaml")
		if err := os.WriteFile(file, []byte(suggested.Config), 0o600); err != nil {
			t.Fatal(err)
		}
		var replayed struct {
			Requests int `json:"denied"`
			Clients  int `json:"clients_denied"`
		}
		runJSON(&replayed, "replay", "--config", file)
		if replayed.Requests != suggested.Denied.Requests || replayed.Clients != suggested.Denied.Clients {
			t.Errorf("%v: replay denied %+v\n%s", flags, replayed, suggested.Config)
		}
		return replayed.Clients
	}
	const onePercent = 1753 / 100
	usual := deniedClients("--key", "ip", "--spare", "99")
	tight := deniedClients("--spare", "99", "--headroom", "0")
	routes := deniedClients("--per-route", "--headroom", "0")
	tighter := deniedClients("--spare", "98", "--headroom", "0")
	if usual >= tight || tight > onePercent || routes > onePercent || tighter <= onePercent {
		t.Errorf("denied %d clients by default, %d without headroom, %d per route and %d with --spare 98", usual, tight, routes, tighter)
	}
}
