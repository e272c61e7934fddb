package middleware

import (
	"strings"
	"testing"
)

func TestAnUnclearValueOfDisabledIsLoggedAndLeavesLimitsOn(t *testing.T) {
	for _, row := range []struct {
		value           string
		disables, warns bool
	}{
		{value: "yes", warns: true},
		{value: "on", warns: true},
		{value: ""},
		{value: "0"},
		{value: " False "},
		{value: "1", disables: true},
		{value: "TRUE", disables: true},
	} {
		t.Setenv("MURMURATE_DISABLED", row.value)
		var logged string
		m := New(Config{Warn: func(message string, _ ...any) { logged += message }})
		if m.disabled != row.disables || strings.Contains(logged, "limits stay on") != row.warns {
			t.Errorf("%q: disabled is %t, and the log has %q", row.value, m.disabled, logged)
		}
	}
}
