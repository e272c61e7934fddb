package httpapi

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/httpapi/response"
)

func overrideWithBadLimits(n int) string {
	return `{"limits":[` + strings.Repeat(`{"rate":"x"},`, n-1) + `{"rate":"x"}]}`
}

func overridesHandler(tb testing.TB) http.Handler {
	node := newFake(tb, api())
	return New(Options{Node: node, Overrides: &fakeOverrides{set: node.set}, OpenAdmin: true}).Handler()
}

func TestListsOfErrorsAreBounded(t *testing.T) {
	t.Parallel()
	h := overridesHandler(t)
	unknown := strings.Repeat(`"x":1,`, 3000) + `"x":1`
	for body, want := range map[string]string{
		overrideWithBadLimits(32):        "limits[31].rate",
		overrideWithBadLimits(3000):      "limits: must hold at most 32 limits",
		`{` + unknown + `}`:              "further errors are not listed",
		`{"limits":[{` + unknown + `}]}`: "further errors are not listed",
	} {
		var p response.Problem
		w := serve(h, http.MethodPut, "/v1/overrides/api/k", body)
		if err := json.Unmarshal(w.Body.Bytes(), &p); err != nil || w.Code != 400 || len(p.Errors) > 100 || !strings.Contains(p.Detail, want) {
			t.Errorf("%.30s: status %d with %d errors: %.200s", body, w.Code, len(p.Errors), p.Detail)
		}
	}
	if p := response.ProblemOf(errors.Join(slices.Repeat([]error{response.Invalid("f", "is wrong")}, 3000)...)); len(p.Errors) != 100 {
		t.Errorf("a problem lists %d of 3,000 errors", len(p.Errors))
	}
}

func BenchmarkOverrideWithBadLimits(b *testing.B) {
	for _, n := range []int{3000, 30_000} {
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			h := overridesHandler(b)
			body := overrideWithBadLimits(n)
			for b.Loop() {
				serve(h, http.MethodPut, "/v1/overrides/api/k", body)
			}
		})
	}
}
