package compat

import (
	"encoding/json"
	"net/http"
	"os"
	"path/filepath"
	"testing"

	"github.com/murmurate/murmurate/config"
	"github.com/murmurate/murmurate/internal/testkit"
)

const protectPolicies = "testdata/protect.yaml"

var protectRequests = []planRequest{
	{"trimmed key", "POST", "/v1/check", `{"attributes":{"path":"/plan","headers":{"X-Customer":" acme "}},"cost":2}`},
	{"same key", "POST", "/v1/check", `{"policy":"plan","key":"header:x-customer=acme"}`},
	{"remedy", "POST", "/v1/why", `{"key":"acme"}`},
	{"reset one limit", "POST", "/v1/reset", `{"policy":"plan","key":"header:x-customer=acme","limit":"burst"}`},
	{"after the reset", "POST", "/v1/check", `{"policy":"plan","key":"header:x-customer=acme"}`},
	{"reset all", "POST", "/v1/reset", `{"policy":"plan","all":true}`},
	{"invalid outline", "POST", "/v1/config/diff", `{}`},
	{"policies", "GET", "/v1/policies", ""},
}

var protectCommands = []string{
	"reset header:x-customer=acme --policy plan --limit burst",
	"config diff " + protectPolicies,
	"config diff testdata/protect-edited.yaml",
}

func TestProtectionAnswers(t *testing.T) {
	t.Parallel()
	f := facts{}
	url := serve(t, protectPolicies, t.TempDir()).url
	f.addAnswers(t, url, protectRequests, protectCommands)
	f.compare(t, "protect.txt")
}

// A released "config diff" sends hashes and counter tags that today's node must compute alike. Otherwise
// it would report changes and lost counts for the very file that the node runs.
func TestReleasedOutlines(t *testing.T) {
	t.Parallel()
	if *recordDir != "" {
		outline, _, err := config.Outline(config.Source{File: protectPolicies})
		testkit.Must(t, err)
		body := testkit.Value(json.Marshal(outline))
		testkit.Must(t, os.WriteFile(filepath.Join(*recordDir, "outline.json"), body, 0o644))
		return
	}

	url := serve(t, protectPolicies, t.TempDir()).url
	for _, file := range recordings(t, "outline.json") {
		resp, text := request(t, "POST", url+"/v1/config/diff", string(testkit.Value(os.ReadFile(file))))
		var diff struct{ Changes, Losses, Warnings []any }
		testkit.Must(t, json.Unmarshal([]byte(text), &diff))
		differs := len(diff.Changes)+len(diff.Losses)+len(diff.Warnings) > 0
		if resp.StatusCode != http.StatusOK || differs {
			t.Errorf("%s: status %d, %s", file, resp.StatusCode, text)
		}
	}
}
