package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
)

func TestClusterFault(t *testing.T) {
	t.Parallel()
	owner := func(id string) memberStatus {
		return memberStatus{ID: id, Role: "owner", State: "active", Reachable: true}
	}
	view := func(self, digest string, members ...memberStatus) clusterStatus {
		return clusterStatus{Self: self, Digest: digest, Members: members}
	}
	a, b := owner("a"), owner("b")
	lost := memberStatus{ID: "c", Role: "owner", State: "active"}
	joining := memberStatus{ID: "c", Role: "owner", State: "joining", Reachable: true}
	client := memberStatus{ID: "c", Role: "client", State: "active"}
	for _, c := range []struct {
		name     string
		views    []clusterStatus
		minNodes int
		want     string // empty: no fault
	}{
		{"one cluster", []clusterStatus{view("a", "1", a, b), view("b", "1", a, b)}, 2, ""},
		{"a client", []clusterStatus{view("a", "1", a, client), view("c", "1", a, client)}, 2, ""},
		{"too few", []clusterStatus{view("a", "1", a)}, 2, "found only 1 node, want at least 2"},
		{"one node twice", []clusterStatus{view("a", "1", a, b), view("a", "1", a, b)}, 2, "found only 1 node"},
		{"the last is alone", []clusterStatus{view("a", "1", a, b), view("b", "1", b)}, 1, "b does not list a"},
		{"a lost owner", []clusterStatus{view("a", "1", a, lost)}, 1, "a cannot reach c"},
		{"a joining owner", []clusterStatus{view("a", "1", a, joining)}, 1, "a lists c as joining"},
		{"two rings", []clusterStatus{view("a", "1", a, b), view("b", "2", a, b)}, 1, "do not agree"},
	} {
		got := clusterFault(c.views, c.minNodes)
		if !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}

// loneNode answers like a ready node without peers. It is named after the address that was called.
func loneNode(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "application/json")
	fmt.Fprintf(w, `{"self":%[1]q,"members":[{"id":%[1]q,"role":"owner","state":"active","reachable":true}]}`, r.Host)
}

func TestVerifyAsksEveryAddressOfAName(t *testing.T) {
	t.Parallel()
	v := verifier{nodes: client{server: "https://peers:7380,http://other"}}
	v.lookup = func(context.Context, string, string) ([]netip.Addr, error) {
		return []netip.Addr{netip.MustParseAddr("::ffff:127.0.0.1"), netip.IPv6Loopback()}, nil
	}
	nodes := testkit.Value(v.resolve(t.Context()))
	var servers []string
	for _, node := range nodes {
		servers = append(servers, node.server)
	}
	const want = "https://127.0.0.1:7380 https://[::1]:7380 http://127.0.0.1 http://[::1]"
	if got := strings.Join(servers, " "); got != want {
		t.Fatalf("got %s, want %s", got, want)
	}
	if name := nodes[1].tls.ServerName; name != "peers" {
		t.Errorf("the certificate must cover %q, want the name in --server", name)
	}
}

func TestVerifyWaitsForDNS(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.HandlerFunc(loneNode))
	defer server.Close()
	var lookups atomic.Int32
	v := verifier{nodes: client{server: server.URL}, minNodes: 1}
	v.lookup = func(ctx context.Context, network, host string) ([]netip.Addr, error) {
		if lookups.Add(1) <= 2 {
			return nil, &net.DNSError{Err: "no such host", Name: host}
		}
		return net.DefaultResolver.LookupNetIP(ctx, network, host)
	}
	if _, err := v.await(t.Context(), 0); exitCode(err) != exitUnreachable {
		t.Errorf("without a wait: got %v, want the failed look-up", err)
	}
	if _, err := v.await(t.Context(), time.Minute); err != nil {
		t.Errorf("with a wait: %v", err)
	}
}

func TestVerifyFailsForANodeThatIsNotReady(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/readyz" {
			loneNode(w, r)
			return
		}
		w.Header().Set("Content-Type", "application/problem+json")
		w.WriteHeader(http.StatusServiceUnavailable)
		fmt.Fprint(w, `{"title":"Not ready","detail":"waiting for n2"}`)
	}))
	defer server.Close()
	code, _, stderr := invoke(t, nil, "members", "verify", "--server", server.URL)
	if code != exitUnreachable || !strings.Contains(stderr, "waiting for n2") {
		t.Errorf("exit code %d: %s", code, stderr)
	}
}

func TestVerifyTrustsOnlyTheGivenCertificate(t *testing.T) {
	t.Parallel()
	wildcard := func(c *x509.Certificate) {
		c.IsCA = false
		c.IPAddresses = nil
		c.DNSNames = []string{"*.example.com"}
	}
	served, key := testkit.SelfSigned(t, wildcard)
	other, _ := testkit.SelfSigned(t, wildcard)
	server := httptest.NewUnstartedServer(http.HandlerFunc(loneNode))
	server.TLS = &tls.Config{Certificates: []tls.Certificate{testkit.Value(tls.X509KeyPair(served, key))}}
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.StartTLS()
	defer server.Close()

	for _, c := range []struct {
		name string
		text []byte
		want int
	}{
		{"the node's certificate", served, exitOK},
		{"another certificate", other, exitUnreachable},
		{"a key", key, exitError},
	} {
		file := filepath.Join(t.TempDir(), "tls.crt")
		testkit.Must(t, os.WriteFile(file, c.text, 0o600))
		if code, _, stderr := invoke(t, nil, "members", "verify", "--server", server.URL, "--cert-file", file); code != c.want {
			t.Errorf("%s: exit code %d, want %d: %s", c.name, code, c.want, stderr)
		}
	}
}
