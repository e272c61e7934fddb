package main

import (
	"bytes"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/httpapi"
	"github.com/murmurate/murmurate/internal/testkit/testnode"
)

// invoke runs the program in this process.
func invoke(t *testing.T, env []string, args ...string) (code int, stdout, stderr string) {
	t.Helper()
	var out, complaints bytes.Buffer
	code = run(args, env, &out, &complaints)
	return code, out.String(), complaints.String()
}

func TestAnswersBecomeExitCodes(t *testing.T) {
	t.Parallel()
	const problemType, jsonType = "application/problem+json", "application/json; charset=utf-8"
	for name, test := range map[string]struct {
		command    string
		status     int
		kind, body string
		code       int
		want       string // in what is printed
	}{
		"not ready":         {"healthcheck", 503, problemType, `{"title":"Service Unavailable","detail":"not ready: joined: joining"}`, exitUnreachable, "not ready: joined: joining"},
		"ready":             {"healthcheck", 200, jsonType, `{"ready":true,"detail":"alone"}`, exitOK, "alone"},
		"no health":         {"healthcheck", 200, jsonType, `[]`, exitError, "not a state of health"},
		"no node":           {"members", 200, "text/html", `<html>`, exitError, "is http://127.0.0.1:"},
		"broken JSON":       {"members", 200, jsonType, `{"self":`, exitError, "is http://127.0.0.1:"},
		"no cluster":        {"members", 200, jsonType, `"x"`, exitError, "not the state of a cluster"},
		"no decision":       {"check k", 200, jsonType, `[]`, exitError, "not a decision"},
		"no token":          {"reset k --policy p", 401, problemType, `{"title":"Unauthorized","detail":"d"}`, exitError, "Unauthorized (401): d; give a token with --token-file"},
		"wrong token":       {"reset k --policy p --token-file " + os.DevNull, 401, problemType, `{"title":"Unauthorized","detail":"d"}`, exitError, "Unauthorized (401): d; check the token in " + os.DevNull},
		"untitled":          {"check k", 404, problemType, `{"detail":"d"}`, exitError, "Not Found (404): d"},
		"broken problem":    {"check k", 500, problemType, `<`, exitError, "Internal Server Error (500)"},
		"denied otherwise":  {"check k", 403, jsonType, `{"allowed":false,"denied_by":["q"],"retry_after_ms":-1}`, exitDenied, "denied by q: retry never"},
		"fail closed":       {"check k", 503, jsonType, `{"allowed":false,"source":"fail_closed","retry_after_ms":1000}`, exitDenied, "the counter is unavailable"},
		"cost too high":     {"check k", 429, jsonType, `{"limit":5,"remaining":5,"retry_after_ms":-1,"limits":[{"retry_after_ms":-1}]}`, exitDenied, "retry never"},
		"no default policy": {"check k", 404, problemType, `{"detail":"d"}`, exitError, "d; choose a policy with --policy NAME"},
		"delayed":           {"check k", 200, jsonType, `{"allowed":true,"remaining":1,"limit":2,"delay_ms":1500}`, exitOK, "allowed: 1 left of 2, wait 1.5s first"},
		"nobody owns a key": {"ring --key k", 200, jsonType, `{"self":"n1"}`, exitOK, "no owner is known"},
		"keys of others":    {"members", 200, jsonType, `{"self":"n1","members":[{"id":"n2","owned":0.25,"keys":null}]}`, exitOK, "25.0%  -"},
		"uncounted, with a cause": {"check k", 200, jsonType, `{"allowed":true,"policy":"p","limit":5,"source":"fail_open","cause":"owner_slow"}`,
			exitOK, "allowed without counting (policy p, source fail_open, cause owner_slow)"},
		"a quota by a share": {"quota k --policy p", 200, jsonType, `{"allowed":true,"source":"share","limits":[{"name":"p","algorithm":"quota","limit":9,"remaining":3}]}`,
			exitUnreachable, "is not known: the node that counts it is out of reach (source share)"},
		"a quota that a standby counts": {"quota k --policy p", 200, jsonType, `{"allowed":true,"source":"standby","limits":[{"name":"p","algorithm":"quota","limit":9,"remaining":3,"used":6,"unit":"bytes"}]}`,
			exitOK, "p      6     3     9   bytes"},
		"a quota from the first call on": {"quota k --policy p", 200, jsonType, `{"allowed":true,"source":"owner","limits":[{"name":"p","algorithm":"quota","limit":9,"remaining":9,"used":0,"unit":"bytes"}]}`,
			exitOK, "p      0     9     9   bytes  with the next call"},
		"a quota of nobody's": {"quota k --policy p", 503, jsonType, `{"allowed":false,"source":"fail_closed","limits":[{"name":"p","algorithm":"quota","limit":1000,"remaining":0}]}`,
			exitUnreachable, "out of reach (source fail_closed)"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				w.Header().Set("Content-Type", test.kind)
				w.WriteHeader(test.status)
				_, _ = w.Write([]byte(test.body))
			}))
			defer server.Close()
			code, stdout, stderr := invoke(t, []string{"MURMURATE_SERVER=" + server.URL}, strings.Fields(test.command)...)
			if code != test.code || !strings.Contains(stdout+stderr, test.want) {
				t.Errorf("exit code %d, want %d with %q in %q %q", code, test.code, test.want, stdout, stderr)
			}
		})
	}
}

func TestTokenIsReadFromItsFile(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "token")
	if err := os.WriteFile(file, []byte("s3cret\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	utf16File := file + ".utf16"
	if err := os.WriteFile(utf16File, []byte("\xff\xfes\x003\x00c\x00r\x00e\x00t\x00\r\x00\n\x00"), 0o600); err != nil {
		t.Fatal(err)
	}
	var sent string
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		sent = r.Header.Get("Authorization")
		w.Header().Set("Content-Type", "application/json")
		_, _ = w.Write([]byte(`{"allowed":true}`))
	}))
	defer server.Close()
	for name, test := range map[string]struct{ env, args []string }{
		"by flag":     {nil, []string{"--token-file", file}},
		"in UTF-16":   {nil, []string{"--token-file", utf16File}},
		"by variable": {[]string{"MURMURATE_TOKEN_FILE=/nowhere", "MURMURATE_TOKEN_FILE=" + file}, nil},
	} {
		sent = ""
		args := append([]string{"reset", "k", "--policy", "p", "--server", server.URL + "/"}, test.args...)
		if code, _, stderr := invoke(t, test.env, args...); code != exitOK || sent != "Bearer s3cret" {
			t.Errorf("%s: exit code %d, sent %q: %s", name, code, sent, stderr)
		}
	}
	code, _, stderr := invoke(t, nil, "reset", "k", "--policy", "p", "--server", server.URL, "--token-file", file+".missing")
	if code != exitError || !strings.Contains(stderr, "token file") {
		t.Errorf("a missing file: exit code %d: %s", code, stderr)
	}
}

func TestServerThatEndsInV1(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(httpapi.New(httpapi.Options{Node: testnode.Start(t, murmurate.Options{})}).Handler())
	t.Cleanup(server.Close)
	dir := t.TempDir()
	file := filepath.Join(dir, "murmurate.yaml")
	if err := os.WriteFile(file, []byte("policies: []"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, args := range [][]string{
		{"check", "k"},
		{"why", "k"},
		{"top"},
		{"members"},
		{"usage", "--policy", "default"},
		{"healthcheck"},
		{"config", "diff", "--config", file},
		{"backup", filepath.Join(dir, "backup")},
	} {
		code, _, stderr := invoke(t, nil, append(args, "--server", server.URL+"/v1")...)
		namesCause := strings.Contains(stderr, server.URL+"/v1/") && strings.Contains(stderr, "remove /v1 from the server's address")
		misleads := strings.Contains(stderr, "upgrade") || strings.Contains(stderr, "choose a policy")
		if code == exitOK || !namesCause || misleads {
			t.Errorf("%s: exit code %d: %s", args, code, stderr)
		}
	}
}

func TestServerTakesSeveralAddresses(t *testing.T) {
	t.Parallel()
	var checks atomic.Int64
	node := func(status int, kind, body string) string {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/v1/check" {
				checks.Add(1)
			}
			w.Header().Set("Content-Type", kind)
			w.WriteHeader(status)
			_, _ = w.Write([]byte(body))
		}))
		t.Cleanup(server.Close)
		return server.URL
	}
	live := node(200, "application/json", `{"allowed":true,"ready":true,"detail":"ready"}`)
	proxy := node(502, "text/html", "<html>")
	starting := node(503, "application/problem+json", `{"detail":"not ready"}`)
	moved := httptest.NewServer(http.RedirectHandler(live+"/v1/check", http.StatusPermanentRedirect))
	defer moved.Close()
	conn, err := new(net.Dialer).DialContext(t.Context(), "tcp", moved.Listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = conn.Close() }()
	dead := "http://" + conn.LocalAddr().String() // taken, and not listening
	for _, test := range []struct {
		command, servers string
		code             int
		checks           int64
	}{
		{"check k", dead + ", " + live, exitOK, 1},
		{"check k", proxy + "," + live, exitError, 1}, // it may have been charged
		{"check k", moved.URL, exitOK, 1},
		{"check k", dead + "," + dead, exitUnreachable, 0},
		{"check k", live + ",", exitUsage, 0},
		{"healthcheck", dead + "," + proxy + "," + starting + "," + live, exitOK, 0},
		{"healthcheck", starting + "," + dead, exitUnreachable, 0},
	} {
		checks.Store(0)
		code, _, stderr := invoke(t, nil, append(strings.Fields(test.command), "--server", test.servers)...)
		if code != test.code || checks.Load() != test.checks {
			t.Errorf("%+v: exit code %d after %d checks: %s", test, code, checks.Load(), stderr)
		}
	}
	c := client{server: dead + "," + starting + "," + live}
	if r, err := c.request(t.Context(), http.MethodGet, "/v1/backup", nil); err != nil || r.URL.String() != live+"/v1/backup" {
		t.Errorf("a streamed request goes to %s: %v", c.server, err)
	}
}
