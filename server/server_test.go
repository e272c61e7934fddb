package server_test

import (
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/server"
)

func start(t *testing.T, configuration string) *server.Server {
	t.Helper()
	file := filepath.Join(t.TempDir(), "murmurate.yaml")
	testkit.Must(t, os.WriteFile(file, []byte(configuration), 0o600))
	s := testkit.Value(server.Start(t.Context(), server.Options{File: file, NoListen: true, Alone: true, Logger: slog.New(slog.DiscardHandler)}))
	t.Cleanup(func() { _ = s.Close() })
	return s
}

func TestLoginPolicyOfTheManualIgnoresAddedSpace(t *testing.T) {
	t.Parallel()
	page := string(testkit.Value(os.ReadFile("../docs/reference/policies.md")))
	_, policies, _ := strings.Cut(page, "### Body fields\n\n```yaml\n")
	policies, _, _ = strings.Cut(policies, "```")
	app := start(t, policies).Middleware()(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))

	passed := 0
	for i := range 50 {
		body := fmt.Sprintf(`{"email": "%sAna@example.com%s"}`, strings.Repeat(" ", i%7), strings.Repeat(`\t`, i/7))
		r := httptest.NewRequest(http.MethodPost, "/login", strings.NewReader(body))
		r.Header.Set("Content-Type", "application/json")
		r.RemoteAddr = fmt.Sprintf("203.0.113.%d:1234", i)
		w := httptest.NewRecorder()
		app.ServeHTTP(w, r)
		if w.Code == http.StatusOK {
			passed++
		}
	}
	if passed != 5 {
		t.Errorf("%d of 50 attempts passed, want 5", passed)
	}
}

func TestLimiterDeniesWithTheHeadersOfTheFile(t *testing.T) {
	t.Parallel()
	sms := start(t, "http: {headers: [x]}").Limiter("sms", "1/h")
	testkit.Value(sms.Allow(t.Context(), "ana"))
	w := httptest.NewRecorder()
	sms.Deny(w, httptest.NewRequest(http.MethodPost, "/", nil), testkit.Value(sms.Allow(t.Context(), "ana")))
	if w.Code != http.StatusTooManyRequests || w.Header().Get("X-RateLimit-Limit") != "1" {
		t.Errorf("got %d with %v", w.Code, w.Header())
	}
}
