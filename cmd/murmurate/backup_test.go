package main

import (
	"bytes"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/internal/store/backupfile"
)

func TestFailedTransfers(t *testing.T) {
	t.Parallel()
	var good, aborted bytes.Buffer
	backupfile.NewWriter(&good, new(backupfile.Manifest)).Finish()
	backupfile.NewWriter(&aborted, new(backupfile.Manifest)).Abort(errors.New("node n2 is unreachable"))
	const binary, lines, progress = "application/octet-stream", "application/x-ndjson", `{"progress":{"done":1,"total":2}}`
	for _, test := range []struct {
		command           string
		status            int
		kind, body, error string
	}{
		{"backup", 200, binary, aborted.String(), "node n2 is unreachable"},
		{"backup", 200, binary, good.String()[:good.Len()-1], "truncated"},
		{"backup", 200, "text/html", "<html>", "a murmurate node"},
		{"backup", 404, "application/problem+json", `{"detail":"there is no such path"}`, "check --server"},
		{"restore", 413, "text/html", "<html>", "proxy"},
		{"restore", 200, lines, progress, "interrupted"},
		{"restore", 200, lines, progress + `{"problem":{"detail":"the table is full"}}`, "the table is full"},
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			io.Copy(io.Discard, r.Body)
			w.Header().Set("Content-Type", test.kind)
			w.WriteHeader(test.status)
			io.WriteString(w, test.body)
		}))
		dir := t.TempDir()
		file := filepath.Join(dir, "earlier.backup")
		os.WriteFile(file, good.Bytes(), 0o600)
		var stdout, stderr strings.Builder
		code := run([]string{test.command, file, "--server", server.URL}, nil, &stdout, &stderr)
		server.Close()
		if code != exitError || stdout.Len() > 0 || !strings.Contains(stderr.String(), test.error) {
			t.Errorf("%s, want %q: exit code %d, %s%s", test.command, test.error, code, &stdout, &stderr)
		}
		content, _ := os.ReadFile(file)
		if left, _ := os.ReadDir(dir); len(left) != 1 || !bytes.Equal(content, good.Bytes()) {
			t.Errorf("%s, want %q: the directory has changed: %v", test.command, test.error, left)
		}
	}
}
