package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestValidatePrintsTheFirst50(t *testing.T) {
	t.Parallel()
	var env, settings []string
	for i := range 60 {
		env = append(env, fmt.Sprintf("MURMURATE_V%d=1", i))
		settings = append(settings, fmt.Sprintf("s%d: 1", i))
	}
	file := filepath.Join(t.TempDir(), "c.yaml")
	if err := os.WriteFile(file, []byte(strings.Join(settings, "\n")), 0o600); err != nil {
		t.Fatal(err)
	}
	for want, args := range map[string][]string{
		"10 more (60 errors": {file}, `"omitted_faults":10`: {file, "-ojson"},
		"10 more (60 warnings": {}, `"omitted_warnings":10`: {"-ojson"},
	} {
		var stdout, stderr strings.Builder
		run(append([]string{"config", "validate"}, args...), env, &stdout, &stderr)
		got := stderr.String()
		if strings.Contains(want, "omitted") {
			got = stdout.String()
		}
		if strings.Count(got, "unknown") != 50 || !strings.Contains(got, want) {
			t.Errorf("%v: want 50 messages and %s, got\n%s", args, want, got)
		}
	}
}
