package response

import (
	"encoding/json"
	"reflect"
	"testing"

	"github.com/murmurate/murmurate/health"
	"github.com/murmurate/murmurate/internal/testkit"
)

func TestEveryFieldIsEncodedAsByEncodingJSON(t *testing.T) {
	t.Parallel()
	const text = "a \"b\" <c> \\ é \n \xff"
	whole := Problem{
		Type: text, Title: text, Status: 429, Detail: text, Field: text, Policy: text, Cause: text,
		Errors:     []FieldError{{text, text}, {"key", "is missing"}},
		Violated:   []string{text, "minute"},
		Conditions: []health.Condition{{Name: text, OK: true}, {Name: "disk", Detail: text}},
	}

	problems := []Problem{{}, whole}
	for i := range reflect.TypeFor[Problem]().NumField() {
		value := reflect.ValueOf(whole).Field(i)
		if value.IsZero() {
			t.Fatalf("the test does not set %s", reflect.TypeFor[Problem]().Field(i).Name)
		}
		var only Problem
		reflect.ValueOf(&only).Elem().Field(i).Set(value)
		problems = append(problems, only)
	}

	for _, p := range problems {
		want, err := json.Marshal(p)
		testkit.Must(t, err)
		if got := p.encode(); string(got) != string(want)+"\n" {
			t.Errorf("got  %swant %s", got, want)
		}
	}
}
