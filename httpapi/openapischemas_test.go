package httpapi

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/getkin/kin-openapi/openapi3"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// describedSchemas returns the OpenAPI document.
func describedSchemas(t *testing.T) *openapi3.T {
	t.Helper()
	document, err := openapi3.NewLoader().LoadFromFile("openapi.json")
	testkit.Must(t, err)
	return document
}

// What the document lists is what the program knows.
func TestOpenAPIListsKnownValues(t *testing.T) {
	t.Parallel()
	schemas := describedSchemas(t).Components.Schemas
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
		"LimitFields": append([]string{"durable", "counter", "count_from", "max_count", "anchor_from", "cycle_from"}, limitNames...), // which are only shown
		"Acquisition": acquireNames, "Renewal": renewNames, "Leased": releaseNames, "Settlement": settleNames, "ModelCall": modelCallNames,
		"Admit": admitNames, "DescribedRequest": describedNames, "Pause": pauseNames, "Adjustment": adjustNames, "Erasure": eraseNames, "Why": whyNames,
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

// The parameters that are known are those that the document describes.
func TestParametersAreDescribed(t *testing.T) {
	t.Parallel()
	for path, item := range describedSchemas(t).Paths.Map() {
		if !strings.HasPrefix(path, "/v1/") {
			continue
		}
		var told []string
		for _, operation := range item.Operations() {
			for _, p := range operation.Parameters {
				if p.Value.In == "query" {
					told = append(told, p.Value.Name)
				}
			}
		}
		if path == "/v1/keys/{policy}/{key}" {
			path = keyPath // which matches slashes, too
		}
		if known := queryParameters[path]; !slices.Equal(told, known) {
			t.Errorf("%s: described %q, known %q", path, told, known)
		}
	}
}
