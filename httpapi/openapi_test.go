package httpapi

import (
	"encoding/json"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/getkin/kin-openapi/openapi3"

	"github.com/murmurate/murmurate/internal/testkit"
)

// described is the document that the API serves. closed makes its objects
// have no other properties than those that it names.
func described(t *testing.T, closed bool) *openapi3.T {
	t.Helper()
	var document any
	testkit.Must(t, json.Unmarshal(serve(full(t).Handler(), "GET", "/openapi.json", "").Body.Bytes(), &document))
	if closed {
		closeObjects(document)
	}
	text, err := json.Marshal(document)
	testkit.Must(t, err)
	loaded, err := openapi3.NewLoader().LoadFromData(text)
	testkit.Must(t, err)
	return loaded
}

// closeObjects leaves schemas without a type open: they only constrain some fields of another.
func closeObjects(v any) {
	switch v := v.(type) {
	case []any:
		for _, element := range v {
			closeObjects(element)
		}
	case map[string]any:
		if _, said := v["additionalProperties"]; v["type"] == "object" && v["properties"] != nil && !said {
			v["additionalProperties"] = false
		}
		for _, member := range v {
			closeObjects(member)
		}
	}
}

func TestOpenAPIIsValid(t *testing.T) {
	t.Parallel()
	if err := described(t, false).Validate(t.Context()); err != nil {
		t.Error(err)
	}
}

// anyMethodField marks, in the document, a path that answers every method as it
// says of GET.
const anyMethodField = "x-any-method"

// withEveryRoute returns an API that has all optional routes.
func withEveryRoute(t *testing.T) *API {
	t.Helper()
	o := fullOptions(t)
	o.Profiler = http.NotFoundHandler()
	return New(o)
}

func TestOpenAPIHasTheRoutes(t *testing.T) {
	t.Parallel()
	var served, told []string
	for _, r := range append(withEveryRoute(t).Routes(), Route{Method: "GET", Path: "/"}) {
		path := strings.NewReplacer("...}", "}", "/*", "/{path}").Replace(r.Path)
		served = append(served, r.Method+" "+path)
	}
	for path, item := range described(t, false).Paths.Map() {
		for method := range item.Operations() {
			if item.Extensions[anyMethodField] != nil {
				method = AnyMethod
			}
			told = append(told, method+" "+path)
		}
	}
	slices.Sort(served)
	slices.Sort(told)
	if !slices.Equal(served, told) {
		t.Errorf("\nserved    %q\ndescribed %q", served, told)
	}
}

func TestOpenAPIDescribesEverything(t *testing.T) {
	t.Parallel()
	document := described(t, false)
	var walk func(path string, s *openapi3.SchemaRef)
	walk = func(path string, s *openapi3.SchemaRef) {
		for name, p := range s.Value.Properties {
			if !strings.HasSuffix(p.Value.Description, ".") {
				t.Errorf("%s.%s: the description is %q, no sentence", path, name, p.Value.Description)
			}
			walk(path+"."+name, p)
		}
		if s.Value.Items != nil && s.Value.Items.Ref == "" {
			walk(path+"[]", s.Value.Items)
		}
	}
	for name, s := range document.Components.Schemas {
		walk(name, s)
	}
	for path, item := range document.Paths.Map() {
		for method, operation := range item.Operations() {
			if operation.Summary == "" || len(operation.Tags) != 1 || document.Tags.Get(operation.Tags[0]) == nil {
				t.Errorf("%s %s has no summary, or is not under a tag that there is", method, path)
			}
			for _, p := range slices.Concat(item.Parameters, operation.Parameters) {
				if p.Value.Description == "" {
					t.Errorf("%s %s: %s is not described", method, path, p.Value.Name)
				}
			}
		}
	}
}
