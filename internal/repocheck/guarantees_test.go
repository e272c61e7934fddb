package repocheck

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// The tests and scenarios that the evidence and design pages name must exist.
func TestGuaranteesAreHeld(t *testing.T) {
	t.Parallel()
	tests := testNames(t)
	for _, page := range []string{"design/evidence.md", "design/ownership.md", "design/cluster-runtime.md"} {
		text, err := os.ReadFile(page)
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range regexp.MustCompile("`((?:Test|Fuzz)[A-Z]\\w+)`").FindAllStringSubmatch(string(text), -1) {
			if !tests[name[1]] {
				t.Errorf("%s names %s, and there is no such test", page, name[1])
			}
		}
		for _, list := range regexp.MustCompile(`scenario (\w+(?:, \w+)*)`).FindAllStringSubmatch(string(text), -1) {
			for name := range strings.SplitSeq(list[1], ", ") {
				if _, err := os.Stat(filepath.Join("integration/scenario/testdata", name+".txt")); err != nil {
					t.Errorf("%s: %v", page, err)
				}
			}
		}
	}
}

// testNames are those of all tests in the module.
func testNames(t *testing.T) map[string]bool {
	t.Helper()
	names := make(map[string]bool)
	err := filepath.WalkDir(".", func(path string, _ fs.DirEntry, err error) error {
		if path == "contrib" { // separate modules
			return fs.SkipDir
		}
		if err != nil || !strings.HasSuffix(path, "_test.go") {
			return err
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		for _, declared := range file.Decls {
			if function, is := declared.(*ast.FuncDecl); is {
				names[function.Name.Name] = true
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return names
}
