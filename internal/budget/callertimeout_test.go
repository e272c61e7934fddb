package budget

import (
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/murmurate/murmurate/httpapi/wire"
	"github.com/murmurate/murmurate/internal/overload"
)

func TestUrgencyOfARequest(t *testing.T) {
	for name, row := range map[string]struct {
		path, timeout string
		want          overload.Urgency
	}{
		"a stated timeout":   {"/v1/check", "300", overload.Urgency{CallerTimeout: 300 * time.Millisecond, HasCallerTimeout: true}},
		"no time at all":     {"/v1/check", "0", overload.Urgency{HasCallerTimeout: true}},
		"an invalid timeout": {"/v1/check", "soon", overload.Urgency{AssumedTimeout: assumed}},
		"no timeout":         {"/v1/check", "", overload.Urgency{AssumedTimeout: assumed}},
		"a bulk batch":       {"/v1/check/batch", "", overload.Urgency{}},
	} {
		r := httptest.NewRequest(http.MethodPost, row.path, nil)
		if row.timeout != "" {
			r.Header.Set(wire.TimeoutHeader, row.timeout)
		}
		if got := overload.UrgencyOf(CallerContext(r)); got != row.want {
			t.Errorf("%s: got %+v, want %+v", name, got, row.want)
		}
	}
}

func TestUrgencyOfARequestAllocatesNothing(t *testing.T) {
	r := httptest.NewRequest(http.MethodPost, "/v1/check", nil)
	r.Header.Set(wire.TimeoutHeader, "300")
	if n := testing.AllocsPerRun(10, func() { overload.UrgencyOf(CallerContext(r)) }); n > 0 {
		t.Errorf("%v allocations", n)
	}
}
