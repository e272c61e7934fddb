package testkit

import (
	"flag"
	"strings"
	"testing"
)

func TestEnabled(t *testing.T) {
	for _, c := range []struct {
		value, args string
		want        bool
	}{
		{"", "", false},
		{"0", "", false},
		{"", "-test.count=1 -test.skip=TestA", false},
		{"1", "", true},
		{"", "-test.run=TestA", true},
		{"", "-seeds=20", true},
	} {
		flags := flag.NewFlagSet("test", flag.ContinueOnError)
		for _, name := range []string{"test.count", "test.skip", "test.run", "seeds"} {
			flags.String(name, "", "")
		}
		if err := flags.Parse(strings.Fields(c.args)); err != nil {
			t.Fatal(err)
		}
		if got := isFullRun(c.value, flags); got != c.want {
			t.Errorf("%s=%q with %q: got %t, want %t", variable, c.value, c.args, got, c.want)
		}
	}
}

func TestVariableSelectsTheFullRun(t *testing.T) {
	t.Setenv(variable, "1")
	if got := Pick("quick", "full"); got != "full" {
		t.Errorf("Pick returned %q", got)
	}
	ran := false
	t.Run("slow", func(t *testing.T) {
		FullOnly(t)
		ran = true
	})
	if !ran {
		t.Error("Only skipped the test")
	}
}
