package policyset_test

import (
	"testing"

	"github.com/murmurate/murmurate/internal/web/policyset"
)

func TestIsInline(t *testing.T) {
	for name, want := range map[string]bool{
		"inline:sms":       true,
		"inline:":          true, // the name's own validation says what is missing
		"inline":           false,
		"inline-sms":       false,
		"sms":              false,
		"envoy:inline:sms": false,
		"":                 false,
	} {
		if got := policyset.IsInline(name); got != want {
			t.Errorf("IsInline(%q) = %v", name, got)
		}
	}
}
