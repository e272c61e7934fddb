package config

import (
	"encoding/json"
	"reflect"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/config/diff"
)

func TestOutlineHasNoFreeText(t *testing.T) {
	t.Parallel()
	const secret = "hunter2"
	c := Default()
	c.HTTP.JWT.Issuers = []JWTIssuer{{Secret: secret}}
	hidden := 1
	for _, s := range settings() {
		if !s.secret && len(s.doc.choices) > 0 {
			continue
		}
		switch field := reflect.ValueOf(c).Elem().FieldByIndex(s.index); field.Interface().(type) {
		case string:
			field.SetString(secret)
		case []string:
			field.Set(reflect.ValueOf([]string{secret}))
		default:
			continue
		}
		hidden++
	}

	fromFile := func(string) diff.Origin { return diff.FromFile }
	outline := c.outlineSettings(fromFile)
	changes := diff.CompareSettings(Default().outlineSettings(fromFile), outline)
	text, err := json.Marshal([]any{outline, changes})
	if err != nil || len(changes) != hidden || strings.Contains(string(text), secret) {
		t.Errorf("%d changes, want %d without the secret, in %s (%v)", len(changes), hidden, text, err)
	}
}
