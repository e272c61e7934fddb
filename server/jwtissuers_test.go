package server

import (
	"crypto/ed25519"
	"encoding/base64"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/internal/testkit"

	"github.com/golang-jwt/jwt/v5"
)

// remainingFor sends a token through /gateway. It returns what is left of the limit, or else the status.
func remainingFor(s *Server, token string) string {
	w := serve(s.Handler(), http.MethodGet, "/gateway", "Authorization", "Bearer "+token)
	if w.Code != http.StatusOK {
		return fmt.Sprint(w.Code)
	}
	return w.Header().Get("RateLimit-Remaining")
}

func TestSeveralIssuers(t *testing.T) {
	t.Parallel()
	const partner, alias = "the secret of the partner", "the secret of the second name"
	s := startTestServer(t, `  jwt:
    issuer: login
    secret: `+tokenSecret+`
    audience: [api]
    issuers:
      - {issuer: partner, secret: `+partner+`, audience: [web]}
      - {issuer: alias, secret: `+alias+`, shared_subjects: true}
`+bySubject)
	for _, c := range []struct{ why, secret, iss, aud, sub, want string }{
		{"the first issuer", tokenSecret, "login", "api", "ana", "4"},
		{"an equal subject of another issuer", partner, "partner", "web", "ana", "4"},
		{"that one again, from the cache", partner, "partner", "web", "ana", "3"},
		{"a shared subject", alias, "alias", "api", "ana", "3"},
		{"signed for the first issuer", partner, "login", "api", "ana", "401"},
		{"signed by the first issuer", tokenSecret, "partner", "web", "ana", "401"},
		{"signed by a sibling", alias, "partner", "web", "ana", "401"},
		{"another issuer's audience", partner, "partner", "api", "ana", "401"},
		{"the inherited audience", alias, "alias", "web", "ana", "401"},
		{"an unknown issuer", tokenSecret, "other", "api", "ana", "401"},
		{"no issuer", tokenSecret, "", "api", "ana", "401"},
		{"another issuer's subject", tokenSecret, "login", "api", "Partner#ana", "401"},
		{"a subject with the mark", tokenSecret, "login", "api", "ana#1", "4"},
	} {
		if got := remainingFor(s, signedWith(t, c.secret, jwt.MapClaims{"iss": c.iss, "aud": c.aud, "sub": c.sub})); got != c.want {
			t.Errorf("%s: got %s, want %s", c.why, got, c.want)
		}
	}
	for _, key := range []string{"jwt:sub=ana", "jwt:sub=partner#ana"} {
		if d, err := s.Node().Peek(t.Context(), "p", key); err != nil || d.Remaining != 3 {
			t.Errorf("%s has %d left, %v", key, d.Remaining, err)
		}
	}
}

// TestMain fails if a reload leaves the goroutine that fetches a removed issuer's keys.
func TestIssuersFetchTheirOwnKeys(t *testing.T) {
	t.Parallel()
	keyOf := func(issuer string) ed25519.PrivateKey {
		return ed25519.NewKeyFromSeed([]byte(strings.Repeat(issuer, ed25519.SeedSize)))
	}
	keys := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintf(w, `{"keys":[{"kty":"OKP","crv":"Ed25519","kid":"1","x":%q}]}`, base64.RawURLEncoding.EncodeToString(keyOf(r.URL.Path[1:])[32:]))
	}))
	defer keys.Close()
	config := func(issuers ...string) string {
		text := "http:\n  jwt:\n    issuers:\n"
		for _, issuer := range issuers {
			text += fmt.Sprintf("      - {issuer: %s, jwks_url: '%s/%[1]s'}\n", issuer, keys.URL)
		}
		return text + bySubject
	}
	f, _, put := followed(t, config("a", "b"))
	expect := func(signer, issuer, want string) {
		t.Helper()
		token := jwt.NewWithClaims(jwt.SigningMethodEdDSA, jwt.MapClaims{"iss": issuer, "sub": "ana"})
		token.Header["kid"] = "1"
		text, err := token.SignedString(keyOf(signer))
		if got := remainingFor(f.Server, text); err != nil || got != want {
			t.Errorf("%s signs for %s: got %s, %v; want %s", signer, issuer, got, err, want)
		}
	}
	fetched := func() float64 { return sample(t, f.Server, `jwks_fetches_total{result="ok"}`) }
	testkit.Eventually(t, "both key sets are fetched", func() bool { return fetched() == 2 })
	expect("a", "a", "4")
	expect("b", "b", "4")
	expect("a", "b", "401")

	put(config("b"))
	if err := f.reload("test"); err != nil {
		t.Fatal(err)
	}
	expect("a", "a", "401")
	expect("b", "b", "3")
	if got := fetched(); got != 2 {
		t.Errorf("%v fetches: the remaining issuer must keep its keys", got)
	}
}

func TestClientIDStandsForAMissingAudience(t *testing.T) {
	t.Parallel()
	s := startTestServer(t, "  jwt: {secret: "+tokenSecret+", audience: [app]}\n"+bySubject)
	for _, c := range []struct {
		claims jwt.MapClaims
		want   string
	}{
		{jwt.MapClaims{"sub": "ana", "token_use": "access", "client_id": "app"}, "4"},
		{jwt.MapClaims{"sub": "ana", "token_use": "id", "aud": "app"}, "3"},
		{jwt.MapClaims{"sub": "ana", "client_id": "other"}, "401"},
		{jwt.MapClaims{"sub": "ana", "client_id": "app", "aud": "other"}, "401"},
		{jwt.MapClaims{"sub": "ana", "client_id": "app", "aud": []string{}}, "401"},
		{jwt.MapClaims{"sub": "ana"}, "401"},
	} {
		if got := remainingFor(s, signedWith(t, tokenSecret, c.claims)); got != c.want {
			t.Errorf("%v: got %s, want %s", c.claims, got, c.want)
		}
	}
}

func TestRejectedTokensAreCountedByReason(t *testing.T) {
	t.Parallel()
	s := startTestServer(t, "  jwt: {secret: "+tokenSecret+", issuer: login, audience: [api]}\n"+
		"policies: [{name: a, key: [jwt:sub | ip], "+hundredAnHour+"}, {name: b, key: [jwt:org | ip], "+hundredAnHour+"}]")
	with := func(secret, name string, value any) string {
		claims := jwt.MapClaims{"iss": "login", "aud": "api", "sub": "ana"}
		claims[name] = value
		return signedWith(t, secret, claims)
	}
	tokens := map[string]string{
		"malformed": "a.b", "too_large": strings.Repeat("a", 17<<10), "algorithm": "eyJhbGciOiJub25lIn0.e30.",
		"signature": with("another secret", "jti", "1"), "issuer": with(tokenSecret, "iss", "other"), "audience": with(tokenSecret, "aud", "other"),
		"expired": with(tokenSecret, "exp", 1), "not_yet_valid": with(tokenSecret, "nbf", 1e12),
	}
	remainingFor(s, with(tokenSecret, "jti", "valid"))
	for _, token := range tokens {
		remainingFor(s, token)
	}
	for reason := range tokens {
		if got := sample(t, s, `jwt_rejections_total{reason="`+reason+`"}`); got != 1 {
			t.Errorf("%s: counted %v, want 1", reason, got)
		}
	}
	if got := sample(t, s, `jwt_rejections_total{reason="unknown_key"}`); got != 0 {
		t.Errorf("unknown_key: counted %v, want 0", got)
	}
}
