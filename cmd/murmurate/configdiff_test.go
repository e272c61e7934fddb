package main

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/config/diff"
	"github.com/murmurate/murmurate/internal/testkit"
)

func TestConfigDiffExitCodes(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "new.yaml")
	testkit.Must(t, os.WriteFile(file, nil, 0o600))
	const hostile = `"a\n\u001b[2J"`
	for _, c := range []struct {
		status       int
		answer, want string
		code         int
	}{
		{200, `{"changes":[]}`, "no changes\n", exitOK},
		{200, `{"changes":[],"losses":[{"policy":"p","limit":"l"}]}`, "not durable: policy p, limit l\n", exitOK},
		{200, `{"changes":[{"policy":` + hostile + `}],"warnings":[{"fix":` + hostile + `}]}`, `fix: a\n\x1b[2J`, exitOK},
		{200, `{"changes":[],"losses":[{"durable":true,"problem":` + hostile + `}]}`, "durable counts would no longer apply", exitConfig},
		{200, `{"changes":[],"losses":[{"policy":"p","limit":"l","setting":"s","durable":true,"possible":true}]}`, "may lose durable counts: policy p, limit l, because of s\n", exitConfig},
		{200, `{"changes":[],"losses":[{"policy":"p","limit":"l","possible":true}]}`, "may lose counts that are not durable", exitOK},
		{200, `{}`, "not a comparison", exitError},
		{404, `{"detail":"there is no such path; GET / lists the endpoints"}`, "embedded without a configuration file", exitError},
		{413, `{}`, "too many policies", exitError},
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "application/json")
			if c.status != http.StatusOK {
				w.Header().Set("Content-Type", "application/problem+json")
			}
			w.WriteHeader(c.status)
			io.WriteString(w, c.answer)
		}))
		code, stdout, stderr := invoke(t, nil, "config", "diff", file, "--server", server.URL)
		server.Close()
		unescaped := strings.Contains(stdout, "\x1b") || strings.Contains(stdout, "a\n")
		if code != c.code || !strings.Contains(stdout+stderr, c.want) || unescaped {
			t.Errorf("%s: exit code %d, output %q, %q", c.answer, code, stdout, stderr)
		}
	}
}

func TestConfigDiffPrintsTheStepUntilTheFileHasIt(t *testing.T) {
	t.Parallel()
	loss := diff.Loss{Policy: "plan", Setting: "http.jwt.issuers", Durable: true, StartOver: map[string]string{"plan": "plan-0123abcd"}}
	err := configDiff{diff.Diff{Losses: []diff.Loss{loss}}}.verdict()
	if !errors.Is(err, errLosesCounts) || !strings.Contains(err.Error(), "write `start_over: plan-0123abcd` in policy plan") {
		t.Errorf("got %v", err)
	}

	loss.StartOver = nil
	loss.Meant = true
	if err := (configDiff{diff.Diff{Losses: []diff.Loss{loss}}}).verdict(); err != nil {
		t.Errorf("with the step: %v", err)
	}
}
