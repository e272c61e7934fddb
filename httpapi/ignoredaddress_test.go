package httpapi

import (
	"bytes"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate/httpapi/request"
)

// A gateway is believed about who has connected to it, and only a trusted proxy about anyone else.
func TestAddressBehindAGateway(t *testing.T) {
	t.Parallel()
	const untrusted, misnamed = "is not in http.trusted_proxies", "another header than http.client_ip_header"
	forwardedFor := func(list string) http.Header { return http.Header{"X-Forwarded-For": {list}} }
	fromCDN := func(lastHop string) http.Header {
		return http.Header{"Cf-Connecting-Ip": {"203.0.113.9"}, "X-Forwarded-For": {lastHop}}
	}
	for _, c := range []struct {
		why, peer, field string
		header           http.Header
		client           string
		logged           string // empty: nothing
		proxy            string // in the log
	}{
		{"trusted", "10.0.0.1:80", "", forwardedFor("203.0.113.9"), "203.0.113.9", "", ""},
		{"trusted, in both fields", "10.0.0.1:80", "", http.Header{"X-Forwarded-For": {"203.0.113.9"}, "Forwarded": {"for=203.0.113.9"}}, "203.0.113.9", "", ""},
		{"names nobody", "127.0.0.1:80", "", http.Header{}, "127.0.0.1", "", ""},
		{"no address", "@", "", forwardedFor("203.0.113.9"), "203.0.113.9", "", ""},
		{"not trusted", "192.168.1.1:80", "", forwardedFor("198.51.100.1, 203.0.113.9"), "203.0.113.9", "", ""},
		{"not trusted, and public", "198.51.100.1:80", "", forwardedFor("203.0.113.9"), "203.0.113.9", "", ""},
		{"behind a trusted load balancer", "192.168.1.1:80", "", forwardedFor("198.51.100.1, 203.0.113.9, 10.0.0.2"), "203.0.113.9", "", ""},
		{"behind another load balancer", "192.168.1.1:80", "", forwardedFor("203.0.113.9, 100.64.0.2"), "100.64.0.2", untrusted, "100.64.0.2"},
		{"one of two is trusted", "10.0.0.1:80", "", forwardedFor("203.0.113.9, ::ffff:192.168.1.2, 10.0.0.2"), "192.168.1.2", untrusted, "192.168.1.2"},
		{"a private client", "10.0.0.1:80", "", forwardedFor("192.168.1.2"), "192.168.1.2", "", ""},
		{"the other field", "10.0.0.1:80", "", http.Header{"Forwarded": {"for=203.0.113.9"}}, "10.0.0.1", misnamed, "10.0.0.1"},
		{"the other field, from a public address", "203.0.113.1:80", "", http.Header{"Forwarded": {"for=203.0.113.9"}}, "203.0.113.1", misnamed, ""},
		{"a custom header", "10.0.0.1:80", "cf-connecting-ip", fromCDN("198.51.100.1"), "203.0.113.9", "", ""},
		{"a custom header from a trusted last hop", "127.0.0.1:80", "cf-connecting-ip", fromCDN("10.0.0.2"), "203.0.113.9", "", ""},
		{"a custom header from a visitor", "127.0.0.1:80", "cf-connecting-ip", fromCDN("10.0.0.2, 198.51.100.1"), "198.51.100.1", "", ""},
		{"a custom header alone", "127.0.0.1:80", "x-real-ip", http.Header{"X-Real-Ip": {"203.0.113.9"}}, "203.0.113.9", "", ""},
		{"a custom header that is absent", "10.0.0.1:80", "x-real-ip", forwardedFor("203.0.113.9"), "10.0.0.1", misnamed, "10.0.0.1"},
	} {
		client := newAddress(t, ClientAddressOptions{TrustedProxies: []string{"10.0.0.0/8"}, Header: c.field})
		var said bytes.Buffer
		h := New(Options{Node: newFake(t), Client: client, Logger: slog.New(slog.NewTextHandler(&said, nil))}).Handler()
		r := httptest.NewRequest(http.MethodGet, "/gateway", nil)
		r.RemoteAddr = c.peer
		r.Header = c.header
		if got := request.NewOriginal(r, "/gateway", client).Addr(); got.String() != c.client {
			t.Errorf("%s: the client is %v", c.why, got)
		}
		h.ServeHTTP(httptest.NewRecorder(), r)
		if got, want := client.Unheeded(), c.logged != ""; got > 0 != want || said.Len() > 0 != want || !strings.Contains(said.String(), c.logged) {
			t.Errorf("%s: %d unheeded, log %q", c.why, got, &said)
		}
		if strings.Contains(said.String(), "203.0.113.") || strings.Contains(said.String(), "proxy="+c.proxy) != (c.proxy != "") {
			t.Errorf("%s: log %q", c.why, &said)
		}
	}
}

// The fault to prevent: one log line per request filled the disk.
func TestIgnoredForwardedAddressesAreLoggedOnceAMinute(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var said bytes.Buffer
		client := newAddress(t, ClientAddressOptions{})
		a := New(Options{Node: newFake(t), Client: client, Logger: slog.New(slog.NewTextHandler(&said, nil))})
		for i := range 180 { // one each second
			serve(a.Handler(), "GET", "/gateway", "", "X-Forwarded-For", "203.0.113.9, 10.0.0.2")
			if lines := strings.Count(said.String(), "\n"); lines != i/60+1 {
				t.Fatalf("%d lines after %d s", lines, i)
			}
			time.Sleep(time.Second)
		}
		if text := said.String(); strings.Count(text, "more_since_last_line=59") != 2 || client.Unheeded() != 180 {
			t.Errorf("%d requests, log %s", client.Unheeded(), text)
		}
	})
}
