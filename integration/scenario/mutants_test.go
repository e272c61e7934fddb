package scenario_test

import (
	"encoding/json"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/murmurate/murmurate/internal/testkit"
)

// mutantVariable is the environment variable that names the active mutation of a shared binary.
const mutantVariable = "MUTANT"

// sources holds the text of Go files by their absolute paths.
type sources map[string]string

// mutants builds test binaries with mutations.
//
// Compiling takes far longer than the tests. So all mutations that change only the bodies of functions
// share one binary for each tested package, in which such a function begins with a branch to each of
// its mutated bodies. This technique is known as mutant schemata.
type mutants struct {
	dir      string
	branches map[string]map[int]string // the code to insert, by file and offset
	shared   map[string]bool           // by the mutation's name

	mu       sync.Mutex
	binaries map[string]string // the shared ones, by the tested package
}

func newMutants(t *testing.T, all []*mutation) *mutants {
	ms := &mutants{
		dir:      t.TempDir(),
		branches: make(map[string]map[int]string),
		shared:   make(map[string]bool),
		binaries: make(map[string]string),
	}
	for _, m := range all {
		if changesOnlyBodies(m) {
			ms.share(m)
		}
	}
	return ms
}

func changesOnlyBodies(m *mutation) bool {
	for path, text := range m.mutated {
		if readGoFile(path).withoutBodies() != parseGoFile(path, text).withoutBodies() {
			return false
		}
	}
	return true
}

// share adds a branch for each function that m changes.
func (ms *mutants) share(m *mutation) {
	ms.shared[m.name] = true
	for path, text := range m.mutated {
		if ms.branches[path] == nil {
			ms.branches[path] = make(map[int]string)
		}
		original := readGoFile(path)
		mutated := parseGoFile(path, text)
		for i, before := range original.functions {
			after := mutated.functions[i]
			if original.textOf(before) != mutated.textOf(after) {
				ms.branches[path][offset(before.Body.Lbrace)+1] += mutated.branchTo(after, m.name)
			}
		}
	}
}

// sharedSources returns the files that have branches, and for each of their packages one that reads mutantVariable.
func (ms *mutants) sharedSources() sources {
	files := make(sources)
	for path, branches := range ms.branches {
		f := readGoFile(path)
		text := f.text
		for _, at := range slices.Backward(slices.Sorted(maps.Keys(branches))) {
			text = text[:at] + branches[at] + text[at:]
		}
		files[path] = text

		selector := filepath.Join(filepath.Dir(path), "activemutant.go")
		files[selector] = fmt.Sprintf("package %s\nimport \"os\"\nvar activeMutant = os.Getenv(%q)\n", f.pkg, mutantVariable)
	}
	return files
}

// binary returns a test binary that has m. Run it with [mutation.command].
func (ms *mutants) binary(t *testing.T, m *mutation) string {
	t.Helper()
	if !ms.shared[m.name] {
		return build(t, t.TempDir(), m.dir, m.mutated)
	}

	ms.mu.Lock()
	defer ms.mu.Unlock()
	if ms.binaries[m.dir] == "" {
		ms.binaries[m.dir] = build(t, filepath.Join(ms.dir, m.dir), m.dir, ms.sharedSources())
	}
	return ms.binaries[m.dir]
}

// build makes the test binary of a package in dir, with files in place of those on the disk.
func build(t *testing.T, dir, pkg string, files sources) (binary string) {
	t.Helper()
	testkit.Must(t, os.MkdirAll(dir, 0o700))
	replace := make(map[string]string)
	for path, text := range files {
		substitute := filepath.Join(dir, fmt.Sprintf("%d.go", len(replace)))
		testkit.Must(t, os.WriteFile(substitute, []byte(text), 0o600))
		replace[path] = substitute
	}
	overlay := filepath.Join(dir, "overlay.json")
	testkit.Must(t, os.WriteFile(overlay, testkit.Value(json.Marshal(map[string]any{"Replace": replace})), 0o600))

	binary = filepath.Join(dir, "mutated.test")
	// Without the tag "invariants", because a test must notice the mutation by its effect.
	testkit.DependOnRepository(t)
	compile := exec.CommandContext(t.Context(), "go", "test", "-c", "-tags=full", "-vet=off", "-ldflags=-s",
		"-overlay", overlay, "-o", binary, filepath.Join(root, pkg))
	if out, err := compile.CombinedOutput(); err != nil {
		t.Fatalf("a mutation does not compile: %v\n%s", err, out)
	}
	return binary
}

// goFile is a parsed source file.
type goFile struct {
	pkg, text string
	functions []*ast.FuncDecl // those that have a body
}

func readGoFile(path string) *goFile {
	return parseGoFile(path, string(testkit.Value(os.ReadFile(path))))
}

func parseGoFile(path, text string) *goFile {
	parsed := testkit.Value(parser.ParseFile(token.NewFileSet(), path, text, parser.SkipObjectResolution))
	f := &goFile{pkg: parsed.Name.Name, text: text}
	for _, declaration := range parsed.Decls {
		if function, ok := declaration.(*ast.FuncDecl); ok && function.Body != nil {
			f.functions = append(f.functions, function)
		}
	}
	return f
}

// offset converts a position in the only file of a token.FileSet, whose base is 1.
func offset(p token.Pos) int { return int(p) - 1 }

func (f *goFile) textOf(n ast.Node) string { return f.text[offset(n.Pos()):offset(n.End())] }

func (f *goFile) withoutBodies() string {
	text := f.text
	for _, function := range slices.Backward(f.functions) {
		text = text[:offset(function.Body.Pos())] + text[offset(function.Body.End()):]
	}
	return text
}

// branchTo returns a statement that runs the body of function and returns, if the named mutation is active.
// The body becomes a function literal with the same parameters, so that its variables keep their scopes.
func (f *goFile) branchTo(function *ast.FuncDecl, mutant string) string {
	var parameters, arguments []string
	for _, field := range function.Type.Params.List {
		kind := f.textOf(field.Type)
		if variadic, ok := field.Type.(*ast.Ellipsis); ok {
			kind = "[]" + f.textOf(variadic.Elt)
		}
		for _, name := range field.Names {
			if name.Name != "_" {
				parameters = append(parameters, name.Name+" "+kind)
				arguments = append(arguments, name.Name)
			}
		}
	}

	resultsAndBody := f.text[offset(function.Type.Params.End()):offset(function.End())]
	call := fmt.Sprintf("func(%s)%s(%s)", strings.Join(parameters, ", "), resultsAndBody, strings.Join(arguments, ", "))
	if function.Type.Results == nil {
		return fmt.Sprintf("\nif activeMutant == %q { %s; return }\n", mutant, call)
	}
	return fmt.Sprintf("\nif activeMutant == %q { return %s }\n", mutant, call)
}
