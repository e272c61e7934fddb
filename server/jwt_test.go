package server

import (
	"net/http"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"
)

const (
	tokenSecret = "a secret of sixteen bytes or more"
	bySubject   = "policies: [{name: p, key: [jwt:sub], limits: [{algorithm: token_bucket, rate: 5/h}]}]\n"
)

func signedWith(t *testing.T, secret string, claims jwt.MapClaims) string {
	t.Helper()
	token, err := jwt.NewWithClaims(jwt.SigningMethodHS256, claims).SignedString([]byte(secret))
	if err != nil {
		t.Fatal(err)
	}
	return token
}

func TestConfiguredJWT(t *testing.T) {
	t.Parallel()
	d := startTestServer(t, "  jwt: {secret: "+tokenSecret+", issuer: login, audience: api, leeway: 0s}\n"+bySubject)
	client := newTestClient(t, nil)
	for _, step := range []struct {
		claims    jwt.MapClaims
		remaining string // empty: 401
	}{
		{jwt.MapClaims{"sub": "ana", "iss": "login", "aud": "api"}, "4"},
		{jwt.MapClaims{"sub": "ana", "iss": "other", "aud": "api"}, ""},
		{jwt.MapClaims{"sub": "ana", "iss": "login", "aud": "other"}, ""},
		{jwt.MapClaims{"sub": "ana", "iss": "login", "aud": "api", "exp": time.Now().Unix() - 2}, ""},
		{jwt.MapClaims{"sub": "ana", "iss": "login", "aud": "api", "jti": "2"}, "3"},
		{jwt.MapClaims{"sub": "bob", "iss": "login", "aud": "api"}, "4"},
	} {
		response := ask(t, client, http.MethodGet, d.URL()+"/gateway", signedWith(t, tokenSecret, step.claims))
		if got := response.Header.Get("RateLimit-Remaining"); got != step.remaining || (got == "") != (response.StatusCode == http.StatusUnauthorized) {
			t.Errorf("%v: status %d, remaining %q", step.claims, response.StatusCode, got)
		}
	}
}
