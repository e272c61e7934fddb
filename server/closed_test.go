package server

import (
	"bufio"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/config"
	"github.com/murmurate/murmurate/internal/doctor"
	"github.com/murmurate/murmurate/internal/node/identitykey"
	"github.com/murmurate/murmurate/internal/testkit"
)

const withAToken = "http: {check_tokens: [a-long-enough-token]}\n"

func TestOpenListeners(t *testing.T) {
	t.Parallel()
	wildcard := &net.TCPAddr{IP: net.IPv4zero}
	bound := map[string]net.Addr{"http.listen": &net.TCPAddr{IP: net.IPv6loopback}, "redis.listen": wildcard, "grpc.listen": wildcard}
	started := config.Default()
	expect := func(applied *config.Config, want ...string) {
		t.Helper()
		if got := openListeners(bound, started, applied); !slices.Equal(got, want) {
			t.Errorf("open: %v, want %v", got, want)
		}
	}
	mutual := config.Default()
	mutual.HTTP.TLS = config.ServerTLS{Cert: "cert.pem", ClientCA: "ca.pem"}
	expect(started, "grpc.listen", "redis.listen")
	expect(mutual, "grpc.listen", "redis.listen") // turning TLS on needs a restart

	started.HTTP.TLS.Cert = "cert.pem"
	started.GRPC.ClientCA = "ca.pem"
	expect(started, "redis.listen")
	expect(mutual)
}

func TestReloadDoesNotOpenAListener(t *testing.T) {
	t.Parallel()
	o := testOptions(t, "http: {listen: '0.0.0.0:0', check_tokens: [a-long-enough-token]}")
	delete(o.Settings, "http.listen")
	s := startWith(t, o)
	for _, step := range []struct {
		http string
		want int
	}{
		{"listen: '0.0.0.0:0', check_tokens: []", http.StatusUnauthorized},
		{"listen: '127.0.0.1:0', check_tokens: []", http.StatusUnauthorized}, // valid, but the address waits for a restart
		{"listen: '0.0.0.0:0', check_tokens: [], open: true", http.StatusOK},
	} {
		testkit.Must(t, os.WriteFile(o.File, []byte("http: {"+step.http+"}"), 0o600))
		err := s.Reload(t.Context(), "test")
		w := httptest.NewRecorder()
		s.Handler().ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/v1/policies", nil))
		if w.Code != step.want || (err == nil) != (step.want == http.StatusOK) {
			t.Errorf("%s: status %d after a reload with the error %v, want %d", step.http, w.Code, err, step.want)
		}
	}
}

// joins reports whether a local node without a secret becomes a member at s within a second.
func joins(t *testing.T, s *Server) bool {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	second, err := murmurate.Start(ctx, murmurate.Options{Name: "second", Gossip: anyPort, Peer: anyPort, Join: []string{s.node.GossipAddr().String()}})
	if err == nil {
		t.Cleanup(func() { second.Close(context.Background()) })
	}
	return len(s.node.Members()) > 1
}

func TestTokensWithoutASecretKeepOtherNodesOut(t *testing.T) {
	t.Parallel()
	wantSealed := func(t *testing.T, s *Server) {
		t.Helper()
		if conn, err := net.Dial("tcp", s.node.PeerAddr().String()); err == nil {
			conn.Close()
			t.Error("the peer port is open")
		}
		if joins(t, s) {
			t.Error("a second node has joined")
		}
		if !s.Readiness().Ready || !strings.Contains(doctorChecks(t, s), "secret") {
			t.Errorf("readiness %+v, findings %q", s.Readiness(), doctorChecks(t, s))
		}
	}
	start := func(t *testing.T, text string) (*Server, func(string) error) {
		o := testOptions(t, text)
		o.Settings["cluster.peer"] = testkit.FreeAddr(t) // so that no other test takes the closed port
		s := startWith(t, o)
		return s, func(text string) error {
			testkit.Must(t, os.WriteFile(o.File, []byte(text), 0o600))
			return s.Reload(t.Context(), "test")
		}
	}
	t.Run("from the start", func(t *testing.T) {
		t.Parallel()
		s, reload := start(t, withAToken)
		testkit.Must(t, reload(withAToken))
		wantSealed(t, s)
	})
	t.Run("after a reload", func(t *testing.T) {
		t.Parallel()
		s, reload := start(t, "")
		testkit.Must(t, reload(withAToken))
		wantSealed(t, s)
	})
	t.Run("not in a cluster", func(t *testing.T) {
		t.Parallel()
		s, reload := start(t, "")
		joins(t, s)
		testkit.Eventually(t, "the second node to join", func() bool { return len(s.node.Members()) == 2 })
		if err := reload(withAToken); !errors.Is(err, errTokensNeedSecret) {
			t.Errorf("adding a token: %v", err)
		}
	})
	t.Run("not if insecure", func(t *testing.T) {
		t.Parallel()
		s, _ := start(t, withAToken+"cluster: {insecure: true}")
		joins(t, s)
		testkit.Eventually(t, "the second node to join", func() bool { return len(s.node.Members()) == 2 })
	})
}

func TestIdentityKeyOfTheManual(t *testing.T) {
	t.Parallel()
	const example = "replace-with-the-identity-key"
	exported := testkit.Value(identitykey.Resolve(example, "")).Export()
	for _, kind := range []string{"data directory", "state directory"} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			dir, secret := t.TempDir(), rand.Text()
			run := func(key string) error {
				o := testOptions(t, "cluster: {secret: "+secret+", identity_key: "+key+"}")
				o.StateDir = dir
				if kind == "data directory" {
					o.Settings["node.data_dir"] = dir
				}
				s, err := Start(t.Context(), o)
				if err != nil {
					return err
				}
				isReported := slices.ContainsFunc(s.node.Doctor(t.Context()).Findings, func(f doctor.Finding) bool { return f.Setting == "cluster.identity_key" })
				if !isReported {
					t.Errorf("the doctor does not report %s", key)
				}
				return s.Close()
			}
			for range 2 { // the first refusal must not leave the key in the directory
				if err := run(example); err == nil || !strings.Contains(err.Error(), "murmurate config identity-key") {
					t.Fatalf("on an empty directory: %v", err)
				}
			}
			testkit.Must(t, run(exported)) // as for restoring a backup
			testkit.Must(t, run(example))  // the directory uses it now
		})
	}
}

func TestNoAdministrationThroughAProxy(t *testing.T) {
	t.Parallel()
	s := startWith(t, testOptions(t, "http: {trusted_proxies: [127.0.0.1], client_ip_header: x-visitor}"))
	// status sends the request as a proxy would have written it.
	status := func(target, protocol, header, body string) int {
		t.Helper()
		conn := testkit.Value(net.Dial("tcp", s.http.Addr().String()))
		defer conn.Close()
		fmt.Fprintf(conn, "%s %s\r\nHost: localhost\r\n%s\r\nContent-Length: %d\r\n\r\n%s", target, protocol, header, len(body), body)
		response := testkit.Value(http.ReadResponse(bufio.NewReader(conn), nil))
		defer response.Body.Close()
		return response.StatusCode
	}
	const key = `{"policy":"default","key":"k"}`
	if got := status("POST /v1/reset", "HTTP/1.1", "Accept: */*", key); got >= 300 {
		t.Errorf("a direct reset got %d", got)
	}
	for _, c := range []struct{ protocol, header string }{
		{"HTTP/1.0", "Accept: */*"},
		{"HTTP/1.1", "X-Forwarded-For: 127.0.0.1"},
		{"HTTP/1.1", "x-forwarded-proto: https"},
		{"HTTP/1.1", "Forwarded: for=192.0.2.1"},
		{"HTTP/1.1", "Via: 1.1 proxy"},
		{"HTTP/1.1", "X-Real-IP: 192.0.2.1"},
		{"HTTP/1.1", "X-Visitor: 192.0.2.1"},
	} {
		for target, want := range map[string]int{
			"POST /v1/reset": http.StatusForbidden, "POST /v1/check?explain=1": http.StatusForbidden, "POST /v1/check": http.StatusOK,
		} {
			if got := status(target, c.protocol, c.header, key); got != want {
				t.Errorf("%s with %v: status %d, want %d", target, c, got, want)
			}
		}
		const described = "\r\nX-Forwarded-Method: GET\r\nX-Forwarded-Uri: /"
		if got := status("GET /gateway", c.protocol, c.header+described, ""); got >= 300 {
			t.Errorf("/gateway with %v: status %d", c, got)
		}
	}
}
