package config

import (
	"strings"
	"testing"
)

func TestReloadNeedsAnExplicitValue(t *testing.T) {
	t.Parallel()
	tokens := Default()
	clientCA := Default()
	noInline := Default()
	tokens.HTTP.CheckTokens = []string{"check-0123456789"}
	clientCA.HTTP.TLS.ClientCA = "ca.pem"
	noInline.HTTP.InlineLimits = false
	for _, c := range []struct {
		current         *Config
		text, env, want string
	}{
		{tokens, "", "", "write check_tokens: []"},
		{tokens, "http: {check_tokens: '${T:-}'}", "", "write check_tokens: []"},
		{tokens, "http: {check_tokens: check-0123456789}", "MURMURATE_HTTP_CHECK_TOKENS_FILE=" + write(t, "tokens", ","), "would run without these tokens"},
		{tokens, "", "MURMURATE_HTTP_CHECK_TOKENS=other-0123456789", ""},
		{tokens, "[http]\ncheck_tokens = []", "", ""},
		{noInline, "http: {inline_limits: '${B:-}'}", "", "write inline_limits: true"},
		{clientCA, "", "", `write client_ca: ""`},
		{clientCA, `http: {tls: {client_ca: ""}}`, "", ""},
	} {
		_, err := NewWatch(Source{File: write(t, "c", c.text), Env: []string{c.env}, ExpandEnv: true}).Reload(c.current)
		if (err == nil) != (c.want == "") || (err != nil && !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%q %s: error = %v, want %q", c.text, c.env, err, c.want)
		}
	}
}

func TestValuelessProtectionsAreRefused(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"check_tokens", "auth_tokens", "inline_limits", "tls:\n    client_ca"} {
		got := faultText(t, Source{File: write(t, "c.yaml", "http:\n  "+name+":\n")})
		if !strings.Contains(got, "has no value") {
			t.Errorf("%s: error = %s", name, got)
		}
	}
	s := Source{File: write(t, "c.yaml", "http:\n  auth_tokens: []\n  check_tokens:\ncluster: {secret: secret-0123456789}"), Env: []string{"MURMURATE_HTTP_CHECK_TOKENS=check-0123456789"}}
	if got := mustLoad(t, s).Warnings(); len(got) != 0 {
		t.Errorf("with tokens in the environment: warnings = %v", got)
	}
}
