package clients

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"syscall"
	"testing"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit"
)

func TestGatewayTokens(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	const token = "the-token-of-the-gateway"
	config := strings.Replace(behind, "http: {", "http: {check_tokens: ["+token+"], ", 1)
	for _, g := range harness.Gateways {
		t.Run(g.Name, func(t *testing.T) {
			t.Parallel()
			app := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if strings.Contains(fmt.Sprint(r.Header), token) || r.Header.Get("Authorization") != "Bearer client" {
					t.Errorf("the application received %v", r.Header)
				}
				if r.URL.Path == "/free" {
					w.WriteHeader(http.StatusUnauthorized)
				}
			}))
			defer app.Close()
			without, limiter := startBehind(t, &g, config, app.Listener.Addr().String())
			g.Token = token
			with := g.Start(t, harness.Find(t, g.Name), app.Listener.Addr().String(), limiter.HTTP, harness.Unchanged)
			want := func(status int, addr, path string, header ...string) {
				t.Helper()
				resp := harness.Request(t, addr, "POST", path, append(header, "Authorization", "Bearer client")...)
				if resp.StatusCode != status || strings.Contains(fmt.Sprint(resp.Header), token) {
					t.Errorf("status %d, want %d; headers %v", resp.StatusCode, status, resp.Header)
				}
			}
			want(g.BadToken, without, "/a")
			want(g.BadToken, without, "/a", "X-Murmurate-Token", token)
			want(401, with, "/free") // the application's own
			want(200, with, "/a")
			want(200, with, "/a", "X-Murmurate-Token", "other", "Connection", "X-Murmurate-Token")
			want(200, with, "/a", "Origin", "https://page.example", "Sec-Fetch-Site", "cross-site")
			want(429, with, "/a")
			limiter.Signal(syscall.SIGKILL)
			<-limiter.Done
			want(200, with, "/a") // failing open does not leak the token either
		})
	}
}
