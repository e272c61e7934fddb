package acceptance_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestUnmetListNamesExistingTests(t *testing.T) {
	t.Parallel()
	for _, entry := range unmet(t) {
		pattern := "*_test.go"
		name, inE2E := strings.CutPrefix(entry, "e2e/")
		if inE2E {
			pattern = "../../e2e/acceptance*_test.go"
		}
		name, _, _ = strings.Cut(name, "/")
		files, _ := filepath.Glob(pattern)
		found := false
		for _, file := range files {
			source, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			found = found || strings.Contains(string(source), "func "+name+"(")
		}
		if !found {
			t.Errorf("testdata/unmet.txt lists %s, and there is no such test", entry)
		}
	}
}
