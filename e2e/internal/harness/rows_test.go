package harness

import (
	"os"
	"os/exec"
	"strings"
	"testing"
)

func TestRowsRunByName(t *testing.T) {
	rows := NewRows(t)
	for _, name := range []string{"first", "second"} {
		rows.Run(name, func(t *testing.T) {
			t.Parallel()
			if !strings.HasSuffix(t.Name(), "/"+name) {
				t.Errorf("the row %s runs as %s", name, t.Name())
			}
		})
	}
}

func TestUnknownRowFails(t *testing.T) {
	run := func(row string) (string, error) {
		out, err := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestRowsRunByName$/"+row).CombinedOutput()
		return string(out), err
	}
	if out, err := run("second"); err != nil {
		t.Errorf("a known row: %v\n%s", err, out)
	}
	out, err := run("third")
	if err == nil || !strings.Contains(strings.Join(strings.Fields(out), " "), "choose from these: first second") {
		t.Errorf("an unknown row: got %v and %q, want a failure that lists the rows", err, out)
	}
}
