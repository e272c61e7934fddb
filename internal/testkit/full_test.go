package testkit

import "testing"

func TestVariableSelectsTheFullRun(t *testing.T) {
	for value, want := range map[string]string{"": "quick", "0": "quick", "1": "full"} {
		t.Setenv(FullVariable, value)
		if got := Pick(t, "quick", "full"); got != want {
			t.Errorf("with %s=%s, Pick returned %q", FullVariable, value, got)
		}
		ran := false
		t.Run("slow", func(t *testing.T) {
			FullOnly(t)
			ran = true
		})
		if ran != (want == "full") {
			t.Errorf("with %s=%s, the slow test ran: %t", FullVariable, value, ran)
		}
	}
}
