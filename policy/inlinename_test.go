package policy_test

import (
	"testing"

	"github.com/murmurate/murmurate/policy"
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
		if got := policy.IsInline(name); got != want {
			t.Errorf("IsInline(%q) = %v", name, got)
		}
	}
}
