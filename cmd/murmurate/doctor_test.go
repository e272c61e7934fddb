package main

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestDoctorExitCodes(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		answer, want string
		code         int
	}{
		{`{"examined":["a"],"findings":[{"level":"note"}]}`, "0 warnings, 1 note\n", exitOK},
		{`{"examined":["a"],"not_examined":{"b\n\u001b[2J":"old"}}`, "examined 1 of 2 members", exitUnreachable},
		{`{"examined":["a"],"not_examined":{"c":"old"},"findings":[{"level":"warning"}]}`, "not examined: c\n  old\n", exitConfig},
		{`{}`, "", exitError},
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "application/json")
			io.WriteString(w, c.answer)
		}))
		code, stdout, _ := invoke(t, nil, "doctor", "--server", server.URL)
		server.Close()
		unescaped := strings.Contains(stdout, "\x1b") || strings.Contains(stdout, "b\n")
		if code != c.code || !strings.Contains(stdout, c.want) || unescaped {
			t.Errorf("%s: exit code %d, output %q", c.answer, code, stdout)
		}
	}
}
