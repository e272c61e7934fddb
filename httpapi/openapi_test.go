package httpapi

import (
	"encoding/json"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/getkin/kin-openapi/openapi3"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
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
	a := full(t)
	a.profiler = http.NotFoundHandler()
	return a
}

func TestOpenAPIHasTheRoutes(t *testing.T) {
	t.Parallel()
	var served, told []string
	for _, r := range append(withEveryRoute(t).routes(), route{method: "GET", path: "/"}) {
		path := strings.NewReplacer("...}", "}", "/*", "/{path}").Replace(r.path)
		served = append(served, r.method+" "+path)
	}
	for path, item := range described(t, false).Paths.Map() {
		for method := range item.Operations() {
			if item.Extensions[anyMethodField] != nil {
				method = anyMethod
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

// What the document lists is what the program knows.
func TestOpenAPIListsKnownValues(t *testing.T) {
	t.Parallel()
	schemas := described(t, false).Components.Schemas
	property := func(schema, name string) *openapi3.Schema {
		p := schemas[schema].Value.Properties[name]
		if p == nil {
			t.Fatalf("%s has no %s", schema, name)
		}
		return p.Value
	}
	var algorithms, sources, units []any
	for _, a := range limiter.Algorithms() {
		algorithms = append(algorithms, a.String())
	}
	for _, name := range limiter.UnitNames() {
		units = append(units, name)
	}
	for _, s := range limiter.Sources() {
		sources = append(sources, s.String())
	}
	for _, list := range []struct {
		name      string
		got, want []any
	}{
		{"algorithm", property("LimitFields", "algorithm").Enum, algorithms},
		{"algorithm of an answer", property("LimitResult", "algorithm").Enum, algorithms},
		{"source", property("Decision", "source").Enum, sources},
		{"unit", property("LimitFields", "unit").AnyOf[0].Value.Enum, units},
		{"unit of an answer", property("LimitResult", "unit").AnyOf[0].Value.Enum, append(units, limiter.ConcurrentRequests.String())},
		{"on_unreachable", property("Policy", "on_unreachable").Enum, []any{policy.Local.String(), policy.Share.String(), policy.Allow.String(), policy.Deny.String()}},
		{"on_cut", property("Policy", "on_cut").Enum, []any{policy.Available.String(), policy.Conserve.String()}},
	} {
		if !slices.Equal(list.got, list.want) {
			t.Errorf("%s: described %q, there are %q", list.name, list.got, list.want)
		}
	}
	for name, want := range map[string][]string{
		"Check": checkNames, "Batch": {checksBatch.field}, "AdmitBatch": {admissionBatch.field}, "NewOverride": overrideNames,
		"Peek": peekNames, "Reset": resetNames, "OverrideTarget": overrideTargetNames, "NewTargetOverride": setOverrideNames,
		"LimitFields": append([]string{"durable", "counter", "count_from", "max_count", "anchor_from"}, limitNames...), // which are only shown
		"Acquisition": acquireNames, "Renewal": renewNames, "Leased": releaseNames, "Settlement": settleNames,
		"Admit": admitNames, "DescribedRequest": describedNames, "Pause": pauseNames, "Adjustment": adjustNames, "Erasure": eraseNames,
	} {
		if got, want := slices.Sorted(maps.Keys(schemas[name].Value.Properties)), slices.Sorted(slices.Values(want)); !slices.Equal(got, want) {
			t.Errorf("%s: described %q, read %q", name, got, want)
		}
	}
	for name := range schemas["Attributes"].Value.Properties {
		if intendedAttribute(strings.ToUpper(name)) != name {
			t.Errorf("%s is an attribute of one's own", name)
		}
	}
	if most := property("Batch", "checks").MaxItems; most == nil || *most != maxBatch {
		t.Errorf("the document says %v checks to a batch", most)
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
