package httpapi

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/internal/testkit"
)

// The page on HTTP has what the document has: paths, parameters, fields of
// bodies, header fields and problems. Policies and the rate limit headers have
// pages of their own.
func TestHTTPPageHasEverything(t *testing.T) {
	t.Parallel()
	text, err := os.ReadFile("../docs/reference/http.md")
	testkit.Must(t, err)
	headers, err := os.ReadFile("../docs/reference/headers.md")
	testkit.Must(t, err)
	page := string(text) + string(headers)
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
	elsewhere := []string{"Match", "Field", "RegexField", "Tiers", "Exemption", "Cost", "Index"}
	for name, s := range document.Components.Schemas {
		if slices.Contains(elsewhere, name) {
			continue
		}
		for property := range s.Value.Properties {
			need(property)
		}
	}
}
