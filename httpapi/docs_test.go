package httpapi

import (
	"os"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/internal/testkit"
)

// The page on HTTP has the paths and the header fields of the OpenAPI document. For the fields of
// bodies it sends the reader to that document, in which TestOpenAPIDescribesEverything requires a
// description of each.
func TestHTTPPageHasEverything(t *testing.T) {
	t.Parallel()
	text, err := os.ReadFile("../docs/reference/http.md")
	testkit.Must(t, err)
	page := string(text)
	document := described(t, false)
	need := func(what string) { // alone, or with a method or query beside it
		if !strings.Contains(page, "`"+what+"`") && !strings.Contains(page, "`"+what+" ") && !strings.Contains(page, " "+what+"`") {
			t.Errorf("docs/reference/http.md does not say `%s`", what)
		}
	}
	for path := range document.Paths.Map() {
		need(path)
	}
	for name := range document.Components.Headers {
		if name != "NoStore" {
			need(name)
		}
	}
	need("GET /openapi.json")
	need("httpapi/openapi.json")
}
