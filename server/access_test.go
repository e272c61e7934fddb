package server

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestAccessSettingsReload(t *testing.T) {
	t.Parallel()
	f, log, put := followed(t, "http: {inline_limits: false}")
	h := f.apis[1].Handler()
	for _, step := range []struct {
		config string
		want   int
	}{
		{"", 400}, // as started
		{"http: {check_tokens: [a-long-enough-token], inline_limits: true}", 401},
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

func TestTruncatedFileKeepsProtection(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name, on, off, method, path string
		refused                     int
	}{
		{"check_tokens", "[a-long-enough-token]", "[]", http.MethodPost, "/v1/check", 401},
		{"auth_tokens", "[a-long-enough-token]", "[]", http.MethodGet, "/v1/overrides", 401},
		{"inline_limits", "false", "true", http.MethodPost, "/v1/check", 400},
	} {
		head := "http:\n  " + c.name + ": "
		f, log, put := followed(t, head+c.on)
		reload := func(text string, want int) {
			put(text)
			f.reload("test")
			w := httptest.NewRecorder()
			f.apis[1].Handler().ServeHTTP(w, httptest.NewRequest(c.method, c.path, strings.NewReader(`{"key":"a","limit":{"algorithm":"token_bucket","rate":"5/s"}}`)))
			if w.Code != want {
				t.Errorf("%s, reloaded as %q: status %d, want %d", c.name, text, w.Code, want)
			}
		}
		for _, text := range []string{"", "", "http:\n", head, "log: {level: info}"} {
			reload(text, c.refused)
		}
		if want := "write " + c.name + ": " + c.off; !strings.Contains(log.String(), want) || f.reloads.condition().OK {
			t.Errorf("want a failed reload and %q in %s", want, log)
		}
		reload(head+c.off, 200)
		reload("", 200)
	}
}
