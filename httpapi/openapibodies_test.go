package httpapi

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/getkin/kin-openapi/openapi3"

	"github.com/murmurate/murmurate/httpapi/response"
	"github.com/murmurate/murmurate/limiter"
)

// For every combination of a body's fields, the schema allows it exactly if a node accepts it.
// Generated types reject what the schema rejects, so neither may be stricter than the node.
func TestOpenAPIAllowsTheBodiesThatANodeAccepts(t *testing.T) {
	t.Parallel()
	document := described(t, false)
	api := servedBy(t, true)
	granted := decoded[struct{ Lease, Receipt string }](t, serve(api, "POST", "/v1/acquire", `{"policy":"slots","key":"held","receipt":true}`))
	const (
		key        = `"key":"k"`
		attributes = `"attributes":{"ip":"203.0.113.9","headers":{"X-Api-Key":"k"},"seats":3}`
		policy     = `"policy":"api"`
		cidr       = `"cidr":"10.1.0.0/16"`
	)
	charge := []string{key, attributes, `"cost":1`, `"costs":{}`, `"receipt":true`}
	target := []string{policy, key, attributes, cidr}
	effect := []string{`"limits":[{"name":"burst","rate":"5/s"}]`, `"unlimited":true`, `"blocked":true`, `"expires_in":"1h"`}
	lease := []string{`"lease":"` + granted.Lease + `"`, `"ttl_ms":5000`}

	type bodies struct {
		method, path, format string
		fields               []string
	}
	tests := []bodies{
		// This policy has a global key, so a check of it needs no key.
		{"POST", "/v1/check", "{%s}", append(slices.Clone(charge), `"policy":"denies-429"`, `"limit":{"algorithm":"quota","rate":"5/day","durable":false}`, `"peek":true`)},
		{"POST", "/v1/acquire", `{"key":"k",%s}`, append(slices.Clone(charge[2:]), `"policy":"slots"`, `"limit":{"algorithm":"concurrency","count":1}`, `"ttl_ms":5000`)},
		{"POST", "/v1/settle", "{%s}", []string{`"receipt":"` + granted.Receipt + `"`, `"cost":1`, `"costs":{"tokens":1}`}},
		{"POST", "/v1/renew", "{%s}", lease},
		{"POST", "/v1/release", "{%s}", lease},
		{"POST", "/v1/peek", "{%s}", append(slices.Clone(target), `"tier":"pro"`)},
		{"POST", "/v1/reset", "{%s}", append(slices.Clone(target), `"all":true`)},
		{"POST", "/v1/reset", "{%s}", append(slices.Clone(target), `"all":false`)},
		{"POST", "/v1/overrides/set", "{%s}", slices.Concat(target, effect)},
		{"POST", "/v1/overrides/get", "{%s}", target},
		{"POST", "/v1/overrides/remove", "{%s}", target},
		{"PUT", "/v1/overrides/api/k", "{%s}", effect},
		{"PUT", "/v1/overrides/api/k", "{%s}", []string{`"limits":[]`, `"unlimited":false`, `"blocked":true`}},
		{"PUT", "/v1/overrides/day/k", `{"limits":[{%s}]}`, []string{`"rate":"5/day"`, `"period":"day"`, `"ttl":"5s"`, `"durable":true`}},
		{"POST", "/v1/check", `{"key":"k","limit":{"algorithm":"quota",%s}}`, []string{`"rate":"5/month"`, `"durable":false`}},
	}
	for _, a := range limiter.Algorithms() {
		required := `"algorithm":"` + a.String() + `"`
		if a == limiter.Quota {
			required += `,"durable":false`
		}
		tests = append(tests, bodies{"POST", "/v1/check", `{"key":"k","limit":{` + required + `,%s}}`, []string{
			`"rate":"5/month"`, `"count":5`, `"period":"month"`, `"ttl":"5s"`, `"burst":2`, `"align":"calendar"`, `"timezone":"Asia/Tokyo"`, `"anchor":5`,
		}})
	}
	for _, test := range tests {
		route := operationOf(t, document, &apiCall{method: test.method, path: test.path}).Route
		schema := route.Operation.RequestBody.Value.Content.Get("application/json").Schema.Value
		accepted := 0
		for _, fields := range combinations(test.fields) {
			body := fmt.Sprintf(test.format, strings.Join(fields, ","))
			answer := serve(api, test.method, test.path, body)
			if allowed := allows(t, schema, body); allowed != accepts(answer) {
				t.Errorf("%s %s: the schema allows it: %t; the node answers %d %s", test.path, body, allowed, answer.Code, answer.Body)
			} else if allowed {
				accepted++
			}
		}
		if accepted == 0 {
			t.Errorf("%s %s: no combination of %s is accepted", test.path, test.format, test.fields)
		}
	}
}

// accepts reports whether a node had no objection to a body. A denial is no objection.
func accepts(answer *httptest.ResponseRecorder) bool {
	return answer.Code != http.StatusBadRequest || answer.Header().Get("Content-Type") != response.ProblemMediaType
}

func allows(t *testing.T, schema *openapi3.Schema, body string) bool {
	t.Helper()
	var value any
	if err := json.Unmarshal([]byte(body), &value); err != nil {
		t.Fatalf("%v in %s", err, body)
	}
	return schema.VisitJSON(value, openapi3.VisitAsRequest()) == nil
}

// combinations returns the non-empty subsets of fields.
func combinations(fields []string) [][]string {
	subsets := [][]string{nil}
	for _, field := range fields {
		for _, subset := range subsets {
			subsets = append(subsets, append(slices.Clone(subset), field))
		}
	}
	return subsets[1:]
}
