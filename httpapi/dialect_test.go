package httpapi

import (
	"math"
	"reflect"
	"testing"

	"github.com/murmurate/murmurate/httpapi/response"
)

func TestValidateFields(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		why    string
		fields Fields
		want   string
	}{
		{"nothing", Fields{}, ""},
		{"everything", Fields{Dialects: []Dialect{IETF, Legacy, X, IETF12}, RetryAfterDate: true, Jitter: response.MaxJitter}, ""},
		{"none", Fields{Dialects: []Dialect{None}}, ""},
		{"none beside another, an unknown one, and too much jitter", Fields{Dialects: []Dialect{None, "ieft"}, Jitter: 0.2},
			`Dialects[0]: "none" stands alone: remove it, or all the others` + "\n" +
				`Dialects[1]: must be one of ["ietf" "legacy" "x" "ietf12" "none"], got "ieft"` + "\n" +
				`Jitter: must be 0 to 0.1, got 0.2`},
		{"less than no jitter", Fields{Jitter: -0.1}, "Jitter: must be 0 to 0.1, got -0.1"},
		{"no number", Fields{Jitter: math.NaN()}, "Jitter: must be 0 to 0.1, got NaN"},
	} {
		got := ""
		if err := tt.fields.Validate(); err != nil {
			got = err.Error()
		}
		if got != tt.want {
			t.Errorf("%s:\n got %s\nwant %s", tt.why, got, tt.want)
		}
	}
}

func TestFieldsReachTheHeaderWriter(t *testing.T) {
	t.Parallel()
	got := Fields{Dialects: []Dialect{IETF, Legacy, X, IETF12, None}, RetryAfterDate: true, Jitter: response.MaxJitter}
	want := response.Fields{
		Dialects:       []response.Dialect{response.IETF, response.Legacy, response.X, response.IETF12, response.None},
		RetryAfterDate: true,
		Jitter:         response.MaxJitter,
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
