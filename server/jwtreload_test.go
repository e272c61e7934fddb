package server

import (
	"crypto/ed25519"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/murmurate/murmurate/httpapi"
	"github.com/murmurate/murmurate/policy"
)

func TestJWTIsReloaded(t *testing.T) {
	t.Parallel()
	const rotated = "the secret after the rotation"
	f, log, put := followed(t, "policies: [{name: q, key: [global], limits: [{algorithm: token_bucket, rate: 9/h}]}]\n")
	client := newTestClient(t, nil)
	for _, step := range []struct {
		why, settings, secret string
		reloaded              bool
		remaining             string // empty: 401
	}{
		{"a policy without http.jwt", "", tokenSecret, false, "8"},
		{"both", "secret: " + tokenSecret, tokenSecret, true, "4"},
		{"http.jwt removed", "", tokenSecret, false, "3"},
		{"the old secret", "secret: " + rotated, tokenSecret, true, ""},
		{"the new secret", "secret: " + rotated, rotated, true, "2"},
	} {
		put("http: {jwt: {" + step.settings + "}}\n" + bySubject)
		f.reload("test")
		response := ask(t, client, http.MethodGet, f.URL()+"/gateway", signedWith(t, step.secret, jwt.MapClaims{"sub": "ana"}))
		got := response.Header.Get("RateLimit-Remaining")
		if f.reloads.condition().OK != step.reloaded || got != step.remaining || (got == "") != (response.StatusCode == http.StatusUnauthorized) {
			t.Errorf("%s: %+v, status %d, remaining %q", step.why, f.reloads.condition(), response.StatusCode, got)
		}
	}
	if strings.Contains(log.String(), "restart") || strings.Contains(log.String(), rotated) {
		t.Errorf("log: %s", log)
	}
}

// TestMain fails if the daemon leaves the goroutine that fetches the keys.
func TestServerFetchesKeys(t *testing.T) {
	t.Parallel()
	key := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	issuer := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, `{"keys":[{"kty":"OKP","crv":"Ed25519","x":%q}]}`, base64.RawURLEncoding.EncodeToString(key[32:]))
	}))
	defer issuer.Close()
	d := startTestServer(t, "  jwt: {jwks_url: '"+issuer.URL+"'}\n"+bySubject)
	token, err := jwt.NewWithClaims(jwt.SigningMethodEdDSA, jwt.MapClaims{"sub": "ana"}).SignedString(key)
	if err != nil {
		t.Fatal(err)
	}
	r := &http.Request{Header: http.Header{"Authorization": {"Bearer " + token}}}
	for deadline := time.Now().Add(time.Minute); ; runtime.Gosched() {
		a, _ := httpapi.AttributesOf(r, httpapi.WithJWT(&d.jwt))
		subject, verified, err := a.(policy.Claims).Claim("sub")
		if subject == "ana" && verified {
			return
		}
		if !errors.Is(err, policy.ErrCannotVerify) || time.Now().After(deadline) {
			t.Fatalf("got %q, verified %v, %v", subject, verified, err)
		}
	}
}
