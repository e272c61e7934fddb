package main

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/activity/topkeys"
)

func TestTopText(t *testing.T) {
	t.Parallel()
	now := time.Unix(1_800_000_000, 0)
	first := now.Add(-40 * time.Minute)
	last := now.Add(-1500 * time.Millisecond)
	r := topReport{now: now, Report: topkeys.Report{
		WindowMillis: 90_000, RevealKeys: true, Nodes: 2, Missing: []topkeys.Missing{{Node: "n3"}},
		Denied: topkeys.List{Total: 30, Keys: []topkeys.Key{
			{Policy: "api", Fingerprint: "fp:1", Key: "\x1b[2J\t\n\u202e\xff", Count: 20, Error: 3, Limit: "day", Shadow: true, FirstDenied: first, LastDenied: last},
			{Policy: "api", Fingerprint: "fp:2", Count: 7, Blocked: true, FirstDenied: last, LastDenied: now.Add(time.Minute)},
		}},
		Busiest: topkeys.List{Total: 900, MaxUnlisted: 50, Keys: []topkeys.Key{
			{Policy: "inline", InlineName: "own", Fingerprint: "fp:3", Key: "é", KeyTruncated: true, Count: 40},
		}},
	}}
	const want = `Last 1m30s, on 2 of 3 nodes. Checks in all policies: 900, denials: 30.

Most denied:
POLICY  FINGERPRINT  DENIALS  DENIED BY     FIRST    LAST    KEY
api     fp:1         20-23    day (shadow)  40m ago  1s ago  "\x1b[2J\t\n\u202e\xff"
api     fp:2         7        (blocked)     1s ago   0s ago  -

Busiest:
POLICY      FINGERPRINT  CHECKS  KEY
inline:own  fp:3         40      "é"...
A key that is not listed may have up to 50.
`
	var got strings.Builder
	r.text(&got)
	if got.String() != want {
		t.Errorf("got\n%s\nwant\n%s", &got, want)
	}
}

func TestTopNamesMissingMembers(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		_, _ = io.WriteString(w, `{"missing":[{"node":"n\u001b2","reason":"unreachable"}],"busiest":{"keys":[]}}`)
	}))
	defer server.Close()
	const want = `warning: checks that "n\x1b2" received are not counted: it is down or slow` + "\n"
	if code, _, stderr := invoke(t, nil, "top", "--server", server.URL); code != exitOK || stderr != want {
		t.Errorf("exit code %d: %s", code, stderr)
	}
}

func TestTopAtAnEmbeddedNode(t *testing.T) {
	t.Parallel()
	server := serveDocumented(t, "") // has no /v1/top
	if code, _, stderr := invoke(t, nil, "top", "--server", server.URL); code == exitOK || !strings.Contains(stderr, "embedded without package server") {
		t.Errorf("exit code %d: %s", code, stderr)
	}
}
