package dashboard

import (
	"io/fs"
	"net/http"
	"net/http/httptest"
	"path"
	"regexp"
	"strings"
	"testing"
)

func request(method, target string, header http.Header) *httptest.ResponseRecorder {
	r := httptest.NewRequest(method, target, nil)
	r.Header = header
	w := httptest.NewRecorder()
	Files().ServeHTTP(w, r)
	return w
}

func TestStatusesAndHeaders(t *testing.T) {
	t.Parallel()
	const plain = "text/plain; charset=utf-8"
	for _, c := range []struct {
		method, path string
		status       int
		mediaType    string
	}{
		{"GET", "/ui/", 200, "text/html; charset=utf-8"},
		{"HEAD", "/ui/", 200, "text/html; charset=utf-8"},
		{"GET", "/ui/app.js", 200, "text/javascript; charset=utf-8"},
		{"GET", "/ui/lib/preact/preact.mjs", 200, "text/javascript; charset=utf-8"},
		{"GET", "/ui/style/base.css", 200, "text/css; charset=utf-8"},
		{"GET", "/ui/favicon.svg", 200, "image/svg+xml"},
		{"GET", "/ui/lib/htm/LICENSE", 200, plain},
		{"GET", "/ui/lib/htm/htm.d.mts", 404, plain},
		{"GET", "/ui/lib", 404, plain},
		{"GET", "/ui/lib/", 404, plain},
		{"GET", "/ui/missing.js", 404, plain},
		{"GET", "/ui/../static/app.js", 404, plain},
		{"GET", "/app.js", 404, plain},
		{"POST", "/ui/", 405, plain},
	} {
		w := request(c.method, c.path, nil)
		h := w.Header()
		if w.Code != c.status || h.Get("Content-Type") != c.mediaType {
			t.Errorf("%s %s: got %d %q, want %d %q", c.method, c.path, w.Code, h.Get("Content-Type"), c.status, c.mediaType)
		}
		if h.Get("X-Content-Type-Options") != "nosniff" || h.Get("Referrer-Policy") != "no-referrer" {
			t.Errorf("%s %s: security headers are missing from %v", c.method, c.path, h)
		}
		policy := h.Get("Content-Security-Policy")
		for _, directive := range []string{"default-src", "base-uri", "form-action", "frame-ancestors"} {
			if !strings.Contains(policy, directive+" 'none'") || strings.Contains(policy, "unsafe") {
				t.Errorf("%s %s: %s is not strict in %q", c.method, c.path, directive, policy)
			}
		}
	}
}

func TestETagsFollowContent(t *testing.T) {
	t.Parallel()
	cached := http.Header{"If-None-Match": {request("GET", "/ui/app.js", nil).Header().Get("ETag")}}
	if w := request("GET", "/ui/app.js", cached); w.Code != http.StatusNotModified || w.Body.Len() > 0 {
		t.Errorf("with its own ETag: got %d and %d bytes, want 304 and none", w.Code, w.Body.Len())
	}
	if w := request("GET", "/ui/", cached); w.Code != http.StatusOK {
		t.Errorf("with another file's ETag: got %d, want 200", w.Code)
	}
}

// This finds a misspelled import, or one of another host, without a browser.
func TestEveryReferenceIsServed(t *testing.T) {
	t.Parallel()
	references := map[string]*regexp.Regexp{
		".html": regexp.MustCompile(`(?:href|src)="([^"]+)"`),
		".js":   regexp.MustCompile(`(?m)^(?:import|export) .* from '([^']+)';$`),
	}
	found := 0
	err := fs.WalkDir(static, "static", func(name string, _ fs.DirEntry, err error) error {
		reference := references[path.Ext(name)]
		if err != nil || reference == nil {
			return err
		}
		target := "/ui" + strings.TrimPrefix(name, "static")
		for _, match := range reference.FindAllStringSubmatch(request("GET", target, nil).Body.String(), -1) {
			found++
			if path.IsAbs(match[1]) || request("GET", path.Join(path.Dir(target), match[1]), nil).Code != http.StatusOK {
				t.Errorf("%s refers to %s, which is not a relative path to one of the files", name, match[1])
			}
		}
		return nil
	})
	if err != nil || found < 50 {
		t.Errorf("found %d references; error %v", found, err)
	}
}
