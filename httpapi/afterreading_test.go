package httpapi_test

import (
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/httpapi"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/policy"
)

func TestClaimsNeedWithJWT(t *testing.T) {
	t.Parallel()
	for _, key := range []string{"jwt:sub", "jwt:sub | ip"} {
		p := keyedBy(10, key)
		p.Match.Method = []string{http.MethodPost}
		h := httpapi.Middleware(alone(t, p), byKey)(ok)
		if w := httpapi.Serve(h, http.MethodPost, "/", ""); w.Code != http.StatusInternalServerError || !strings.Contains(w.Body.String(), "WithJWT") {
			t.Errorf("%s: %d %s", key, w.Code, w.Body)
		}
		if w := send(h); w.Code != http.StatusOK {
			t.Errorf("%s, a request that the policy does not match: %d", key, w.Code)
		}
	}
}

func TestConnectionEndsAfterAPartlyReadBody(t *testing.T) {
	t.Parallel()
	s := httptest.NewServer(httpapi.Middleware(alone(t, keyedBy(10, "body:user")), byKey, httpapi.WithBodyLimit(10))(ok))
	defer s.Close()
	for body, closes := range map[string]bool{"user=ana": false, "user=ana&" + strings.Repeat("x", 100): true} {
		response := testkit.Value(s.Client().Post(s.URL, "", io.MultiReader(strings.NewReader(body))))
		response.Body.Close()
		if response.Close != closes {
			t.Errorf("%d bytes: the connection closes: %v", len(body), response.Close)
		}
	}
}

func TestAddressesNeedWithClientAddress(t *testing.T) {
	t.Parallel()
	byNetwork := keyedBy(10, "global")
	byNetwork.Match.CIDRs = []string{"10.0.0.0/8"}
	for i, p := range []policy.Policy{keyedBy(10, "global"), keyedBy(10, "ip"), byNetwork} {
		var log strings.Builder
		httpapi.Middleware(alone(t, p), byKey, httpapi.WithLogger(slog.New(slog.NewTextHandler(&log, nil))))
		if strings.Contains(log.String(), "WithClientAddress") != (i > 0) {
			t.Errorf("%+v: %q", p, &log)
		}
	}
}
