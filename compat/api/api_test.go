// Package api checks the Go names that the project promises to keep. See ../README.md.
package api

import (
	"flag"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/internal/testkit"
)

var update = flag.Bool("update", false, "describe the names in "+namesFile+" that have no description yet, and sort the file")

const (
	namesFile = "names.txt"
	root      = "../.."
)

// readPromises returns the description of each promised name, which is empty if the file has none yet.
func readPromises(t *testing.T) map[string]string {
	t.Helper()
	promises := make(map[string]string)
	for line := range strings.Lines(string(testkit.Value(os.ReadFile(namesFile)))) {
		name, description, _ := strings.Cut(strings.TrimSpace(line), " ")
		promises[name] = description
	}
	return promises
}

func writePromises(t *testing.T, promises map[string]string) {
	t.Helper()
	var text strings.Builder
	for _, name := range slices.Sorted(maps.Keys(promises)) {
		text.WriteString(strings.TrimSpace(name+" "+promises[name]) + "\n")
	}
	testkit.Must(t, os.WriteFile(namesFile, []byte(text.String()), 0o644))
}

func TestPromisedNamesAreKept(t *testing.T) {
	promises := readPromises(t)
	a := loadAPI(t, promises)
	for _, name := range slices.Sorted(maps.Keys(promises)) {
		if a.objects[name] == nil {
			t.Errorf("%s is promised, but does not exist", name)
			continue
		}

		description, mentioned := a.describe(name)
		if *update && promises[name] == "" {
			promises[name] = description
		}
		if description != promises[name] {
			t.Errorf("%s is %q, but is promised as %q", name, description, promises[name])
		}
		for _, other := range mentioned {
			if _, promised := promises[other]; !promised {
				t.Errorf("%s is promised, so add %s to %s", name, other, namesFile)
			}
		}
	}
	if *update {
		writePromises(t, promises)
	}
}

func TestExamplesUseOnlyPromisedNames(t *testing.T) {
	promises := readPromises(t)
	a := loadAPI(t, promises)
	promised := make(map[types.Object]bool)
	names := make(map[types.Object]string)
	for name, object := range a.objects {
		names[object] = name
		if _, ok := promises[name]; ok {
			promised[object] = true
		}
	}

	programs := testkit.Value(filepath.Glob(root + "/examples/*/main.go"))
	if len(programs) == 0 {
		t.Fatal("found no examples")
	}
	for _, program := range programs {
		for _, object := range a.usedIn(filepath.Dir(program)) {
			if name, ours := names[object]; ours && !promised[object] {
				t.Errorf("%s uses %s, so add that to %s", filepath.Dir(program), name, namesFile)
			}
		}
	}
}

// usedIn returns the objects to which the program in dir refers.
func (a *api) usedIn(dir string) []types.Object {
	positions := token.NewFileSet()
	var files []*ast.File
	for _, path := range testkit.Value(filepath.Glob(dir + "/*.go")) {
		if !strings.HasSuffix(path, "_test.go") {
			files = append(files, testkit.Value(parser.ParseFile(positions, path, nil, 0)))
		}
	}

	// An example may import a library that this module lacks. Its other names are resolved all the same.
	config := types.Config{Importer: a.importer, Error: func(error) {}}
	info := types.Info{Uses: make(map[*ast.Ident]types.Object)}
	_, _ = config.Check("main", positions, files, &info)
	return slices.Collect(maps.Values(info.Uses))
}

// qualifiedName matches text such as httpapi.Limit and murmurate.Options.Join.
var qualifiedName = regexp.MustCompile(`\b[a-z]+(\.[A-Z]\w*){1,2}`)

func TestManualShowsOnlyPromisedNames(t *testing.T) {
	promises := readPromises(t)
	a := loadAPI(t, promises)
	for _, pattern := range []string{"README.md", "docs/start/*.md", "docs/guides/*.md", "docs/reference/*.md", "contrib/*/README.md"} {
		pages := testkit.Value(filepath.Glob(filepath.Join(root, pattern)))
		if len(pages) == 0 {
			t.Errorf("no page matches %s", pattern)
		}
		for _, page := range pages {
			for _, name := range qualifiedName.FindAllString(string(testkit.Value(os.ReadFile(page))), -1) {
				name = a.canonical(name)
				if _, promised := promises[name]; !promised && a.objects[name] != nil {
					t.Errorf("%s shows %s, so add that to %s", page, name, namesFile)
				}
			}
		}
	}
}
