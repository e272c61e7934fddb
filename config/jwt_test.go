package config

import (
	"bytes"
	"crypto/ed25519"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"os"
	"strings"
	"testing"
)

const hmacKeySet = `{"keys":[{"kty":"oct","k":"c2l4dGVlbiBieXRlcyBvciBtb3Jl"}]}`

func TestInvalidJWTSettings(t *testing.T) {
	t.Parallel()
	text := write(t, "key.pem", "not a key")
	for settings, want := range map[string]string{
		"issuer: login": "http.jwt: has no keys: set http.jwt.jwks_url",
		"issuer: login, jwks_uri: https://localhost/keys": `http.jwt.jwks_uri: unknown setting (did you mean "jwks_url"?)`,
		"secret: hunter2":                                    "http.jwt.secret: must have at least 16 bytes",
		"secret: $JWT_SIGNING_SECRET":                        "http.jwt.secret: a value of the form $VAR is an unexpanded placeholder",
		"secret: '-----BEGIN PUBLIC KEY----- hunter2'":       "http.jwt.secret: is a PEM key",
		"public_key: '-----BEGIN PRIVATE KEY----- hunter2'":  "http.jwt.public_key: must be the path of a file, not its content",
		"public_key: " + text:                                "contains no PEM public key or certificate",
		"public_key: " + text + ".missing":                   "cannot be read",
		"jwks_file: " + text:                                 "is not a JSON Web Key Set",
		"jwks_file: https://localhost/keys":                  "goes in http.jwt.jwks_url",
		"jwks_url: http://login.example.com/keys":            "http.jwt.jwks_url: must use https unless the host is loopback",
		"jwks_url: 'https://user:hunter2@localhost/keys'":    "http.jwt.jwks_url: must not contain a user name or password",
		"jwks_url: https://localhost/keys, unverified: true": "http.jwt.unverified: cannot be combined with keys",
		"unverified: true, audience: [api, '']":              "http.jwt.audience[1]: must not be empty",
		"unverified: true, leeway: 2h":                       "http.jwt.leeway: must be 0s to 1h",
		"unverified: true, header: 'Authorization: Bearer'":  "http.jwt.header: must be the name of a header",
		"unverified: true, cookie: a=b":                      "http.jwt.cookie: must be the name of a cookie",
		"unverified: true, header: a, cookie: b":             "http.jwt.cookie: cannot be combined with http.jwt.header",
	} {
		got := faultText(t, Source{File: write(t, "c.yaml", "http:\n  jwt: {"+settings+"}\n")})
		if !strings.Contains(got, want) || strings.Contains(got, "\n") || strings.Contains(got, "hunter2") {
			t.Errorf("%s:\n got %s\nwant %s", settings, got, want)
		}
	}
}

func TestPoliciesWithClaimsAndBodies(t *testing.T) {
	t.Parallel()
	const (
		limit    = "limits: [{algorithm: token_bucket, rate: 5/s}]"
		counted  = "key: [global], limits: [{algorithm: token_bucket, rate: 5/s, count_from: attr:n | jwt:n, max_count: 9}]"
		verified = "jwks_url: https://localhost/keys"
	)
	for _, tt := range []struct{ jwt, policy, err, warning string }{
		{"", "key: [method, 'header:A | LOWER( JWT: sub )'], " + limit, "FILE:2: policies[0].key[1]: uses jwt:CLAIM, but http.jwt is not configured", ""},
		{"", "key: [global], tiers: {by: jwt:plan, sets: [{name: pro, " + limit + "}]}, " + limit, "FILE:2: policies[0].tiers.by: uses jwt:CLAIM", ""},
		{"", counted, "FILE:2: policies[0].limits[0].count_from: uses jwt:CLAIM", ""},
		{"unverified: true", counted, "FILE:2: policies[0].limits[0].count_from: cannot use jwt:CLAIM with http.jwt.unverified", ""},
		{"jwks_uri: x", counted, "FILE:1: http.jwt.jwks_uri: unknown setting", ""},
		{verified, counted, "", ""},
		{"unverified: true", "key: [jwt:sub], " + limit, "", ""},
		{"", "key: [attr:jwt:sub, cookie:body], " + limit, "", ""},
		{"", "key: [lower(body:user) | ip], " + limit, "", ""},
	} {
		source := Source{File: write(t, "c.yaml", "http: {jwt: {"+tt.jwt+"}}\npolicies: [{name: p, "+tt.policy+"}]\n")}
		if got := faultText(t, source); !strings.HasPrefix(got, tt.err) || (got == "") != (tt.err == "") || strings.Contains(got, "\n") {
			t.Errorf("%s:\n got %s\nwant %s", tt.policy, got, tt.err)
		} else if got == "" {
			if warnings := mustLoad(t, source).Warnings(); (warnings == nil) != (tt.warning == "") || !strings.Contains(fmt.Sprint(warnings), tt.warning) {
				t.Errorf("%s: warnings %v", tt.policy, warnings)
			}
		}
	}
}

// The only warning is the one about body:FIELD, which the page explains.
func TestExamplesOfTheIdentitySection(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../docs/reference/policies.md")
	if err != nil {
		t.Fatal(err)
	}
	section := identitySection(page)
	blocks := yamlBlock.FindAllSubmatch(section, -1)
	if len(blocks) < 3 {
		t.Errorf("only %d examples", len(blocks))
	}
	for _, block := range blocks {
		c, err := load(readDocument("policies.md", block[1]), Source{}, newFiles())
		if err != nil {
			t.Fatalf("%v in\n%s", err, block[1])
		}
		for _, warning := range c.Warnings() {
			if !strings.HasPrefix(warning.Detail, "body:FIELD") {
				t.Errorf("%v in\n%s", warning, block[1])
			}
		}
	}
	for _, name := range root.fields["http"].fields["jwt"].names {
		if !bytes.Contains(section, []byte("`"+name+"`")) {
			t.Errorf("http.jwt.%s is not explained", name)
		}
	}
}

func TestJWTKeyFilesAreReadAndWatched(t *testing.T) {
	t.Parallel()
	der, err := x509.MarshalPKIXPublicKey(ed25519.NewKeyFromSeed(make([]byte, 32)).Public())
	if err != nil {
		t.Fatal(err)
	}
	public := pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: der})
	keySet := write(t, "keys.json", hmacKeySet)
	w := NewWatch(Source{Env: []string{
		"MURMURATE_HTTP_JWT_PUBLIC_KEY=" + write(t, "key.pem", string(public)),
		"MURMURATE_HTTP_JWT_JWKS_FILE=" + keySet,
		"MURMURATE_HTTP_JWT_SECRET_FILE=" + write(t, "secret", "a secret from a file\n"),
	}})
	c, err := w.Load()
	if err != nil {
		t.Fatal(err)
	}
	if files := c.JWTFiles(); !bytes.Equal(files.PublicKey, public) || string(files.JWKS) != hmacKeySet || c.HTTP.JWT.Secret != "a secret from a file" {
		t.Errorf("got %s and %+v", files, c.HTTP.JWT)
	}
	if shown := c.Redacted(); shown.JWTFiles().JWKS != nil || shown.HTTP.JWT.Secret != Hidden {
		t.Errorf("redacted: %s and %+v", shown.JWTFiles(), shown.HTTP.JWT)
	}
	if err := os.WriteFile(keySet, []byte(hmacKeySet+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	w.Changed()
	if !w.Changed() {
		t.Error("the new key set was not noticed")
	}
	if names := Default().NeedRestart(c); names != nil {
		t.Errorf("%v need a restart", names)
	}
}

func TestAnyClientIPHeader(t *testing.T) {
	t.Parallel()
	const proxies = "trusted_proxies: [10.0.0.0/8], "
	for settings, want := range map[string]string{
		proxies + "client_ip_header: CF-Connecting-IP":          "",
		proxies + "client_ip_header: Fly-Client-IP":             "",
		proxies + "client_ip_header: X-Client-IP":               "",
		proxies + "client_ip_header: CF-Connecting-IPv6":        "",
		proxies + "client_ip_header: CloudFront-Viewer-Address": "",
		"client_ip_header: Forwarded":                           "",
		proxies + "client_ip_header: X-Forwaded-For":            `may be a misspelling of "x-forwarded-for"`,
	} {
		warnings := mustLoad(t, Source{File: write(t, "c.yaml", "http: {"+settings+"}\n")}).Warnings()
		if (warnings == nil) != (want == "") || !strings.Contains(fmt.Sprint(warnings), want) {
			t.Errorf("%s: got %v, want %q", settings, warnings, want)
		}
	}
}
