package httpapi

import (
	"bytes"
	"mime/multipart"
	"net/http"
	"net/http/httptest"
	"os"
	"testing"

	"github.com/murmurate/murmurate/policy"
)

func newUpload() *http.Request {
	var body bytes.Buffer
	form := multipart.NewWriter(&body)
	file, _ := form.CreateFormFile("file", "a.txt")
	file.Write(make([]byte, 1000))
	form.Close()
	r := httptest.NewRequest(http.MethodPost, "/", &body)
	r.Header.Set("Content-Type", form.FormDataContentType())
	return r
}

func TestUploadsLeaveNoTemporaryFiles(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("TMPDIR", dir)
	t.Setenv("TMP", dir) // on Windows
	var during []os.DirEntry
	parse := func(r *http.Request) {
		if err := r.ParseMultipartForm(10); err != nil {
			t.Error(err)
		}
		during, _ = os.ReadDir(dir)
	}
	handler := http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { parse(r) })
	key := ByFunc(func(r *http.Request) string {
		parse(r)
		return "key"
	})
	skip := func(r *http.Request) bool {
		parse(r)
		return true
	}

	node := newFake(t, policy.Default())
	for name, app := range map[string]http.Handler{
		"the handler of Middleware": Middleware(node, ByMethod())(handler),
		"the key of Middleware":     Middleware(node, key)(nothing),
		"the handler of Limit":      Limit(node, "9/min")(handler),
		"a skipped handler":         Limit(node, "9/min", WithSkip(func(*http.Request) bool { return true }))(handler),
		"the key of Limit":          Limit(node, "9/min", WithKey(key))(nothing),
		"the key of a denial":       Limit(node, "0/min", WithKey(key))(nothing),
		"the function of WithSkip":  Limit(node, "9/min", WithSkip(skip))(nothing),
	} {
		during = nil
		app.ServeHTTP(httptest.NewRecorder(), newUpload())
		if after, err := os.ReadDir(dir); err != nil || len(during) != 1 || len(after) != 0 {
			t.Errorf("%s: %d files after parsing and %d in the end, want 1 and 0; %v", name, len(during), len(after), err)
		}
	}
}
