package main

import (
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/config"
)

func TestOpenListenerWarning(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		ip   string
		http config.HTTP
		want bool
	}{
		{"127.0.0.1", config.HTTP{}, false},
		{"::", config.HTTP{}, true},
		{"192.0.2.1", config.HTTP{AuthTokens: []string{"t"}}, true},
		{"::", config.HTTP{CheckTokens: []string{"t"}}, false},
		{"::", config.HTTP{TLS: config.ServerTLS{ClientCA: "ca.pem"}}, false},
	} {
		var log strings.Builder
		warnIfOpen(slog.New(slog.NewTextHandler(&log, nil)), &c.http, &net.TCPAddr{IP: net.ParseIP(c.ip)})
		if strings.Contains(log.String(), "http.check_tokens") != c.want {
			t.Errorf("%+v: logged %q", c, &log)
		}
	}
}

func TestAccessSettingsReload(t *testing.T) {
	t.Parallel()
	f, log, put := followed(t, "http: {inline_limits: false}")
	h := f.api.Handler()
	for _, step := range []struct {
		config string
		want   int
	}{
		{"", 400}, // as started
		{"http: {check_tokens: [a-long-enough-token]}", 401},
		{"http: {check_tokens: [], typo: 1}", 401},
		{"http: {check_tokens: []}", 200},
		{"http: {inline_limits: false}", 400},
	} {
		if step.config != "" {
			put(step.config)
			f.reload("test")
		}
		w := httptest.NewRecorder()
		h.ServeHTTP(w, httptest.NewRequest(http.MethodPost, "/v1/check", strings.NewReader(`{"key":"a","limit":{"algorithm":"token_bucket","rate":"5/s"}}`)))
		if w.Code != step.want {
			t.Errorf("%q: status %d, want %d", step.config, w.Code, step.want)
		}
	}
	if got := log.String(); strings.Count(got, "http.check_tokens is now empty") != 1 || strings.Contains(got, "restart") {
		t.Errorf("log: %s", got)
	}
}
