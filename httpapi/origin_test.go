package httpapi

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/murmurate/murmurate/internal/testkit"
)

func TestOpenAdministrationNeedsLocalHostAndOrigin(t *testing.T) {
	t.Parallel()
	node := newFake(t, api())
	open := httptest.NewServer(New(Options{Node: node, Overrides: &fakeOverrides{set: node.set}, OpenAdmin: true}).Handler())
	defer open.Close()
	guarded := httptest.NewServer(New(Options{Node: node, Overrides: &fakeOverrides{set: node.set}, Tokens: []string{"t"}}).Handler())
	defer guarded.Close()
	for _, c := range []struct {
		server       *httptest.Server
		host, origin string
		want         int
	}{
		{open, "127.0.0.1:7380", "", 200},
		{open, "[::1]:7380", "", 200},
		{open, "LOCALHOST.", "", 200},
		{open, "localhost:7380", "http://localhost:7380", 200},
		{open, "page.example:7380", "", 403},
		{open, "page.example:7380", "http://page.example:7380", 403},
		{open, "localhost.page.example", "", 403},
		{open, "127.0.0.1.page.example", "", 403},
		{open, "localhost", "http://page.example", 403},
		{open, "localhost", "null", 403},
		{guarded, "limiter.example", "", 200},
	} {
		for method, path := range map[string]string{"GET": "/v1/overrides", "DELETE": "/v1/keys/api/a"} {
			r, err := http.NewRequestWithContext(t.Context(), method, c.server.URL+path, nil)
			testkit.Must(t, err)
			r.Host = c.host
			r.Header.Set("Authorization", "Bearer t")
			if c.origin != "" {
				r.Header.Set("Origin", c.origin)
			}
			resp, err := c.server.Client().Do(r)
			testkit.Must(t, err)
			_ = resp.Body.Close()
			if resp.StatusCode != c.want {
				t.Errorf("%s with Host %q, Origin %q: status %d, want %d", method, c.host, c.origin, resp.StatusCode, c.want)
			}
		}
	}
}

func TestCrossSiteRequests(t *testing.T) {
	t.Parallel()
	h := New(Options{Node: newFake(t, api())}).Handler()
	for _, c := range []struct {
		method, path, header, value string
		want                        int
	}{
		{"POST", "/v1/check", "Sec-Fetch-Site", "cross-site", 403},
		{"POST", "/v1/check", "Sec-Fetch-Site", "same-site", 403},
		{"POST", "/v1/check", "Origin", "http://page.example", 403},
		{"POST", "/v1/check", "Sec-Fetch-Site", "same-origin", 200},
		{"GET", "/v1/keys/api/a", "Sec-Fetch-Site", "cross-site", 200},
		{"POST", "/gateway", "Sec-Fetch-Site", "cross-site", 200},
		{"DELETE", "/gateway/v1/x", "Origin", "http://page.example", 200},
	} {
		if w := serve(h, c.method, c.path, `{"policy":"api","key":"a"}`, c.header, c.value); w.Code != c.want {
			t.Errorf("%+v: status %d", c, w.Code)
		}
	}
}
