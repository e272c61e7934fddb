package lanes

import (
	"go/ast"
	"go/build/constraint"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/murmurate/murmurate/internal/testkit"
)

const harnessDir = "e2e/internal/harness"

var repository = os.DirFS("../../..")

func read(name string) string { return string(testkit.Value(fs.ReadFile(repository, name))) }

// test is a test function of the root module.
type test struct {
	dir, name string
	// needs lists what a command must have, or the test is skipped or shortened: variables such
	// as E2E_LONG, flags such as -long, and fullTag.
	needs []string
}

// fullTag stands for the build tag "full".
const fullTag = "-tags full"

// testSources returns the text of the root module's test files and of the harness, by path.
var testSources = sync.OnceValue(func() map[string]string {
	sources := map[string]string{}
	err := fs.WalkDir(repository, ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil, entry.IsDir() && !inRootModule(name):
			return fs.SkipDir
		case strings.HasSuffix(name, "_test.go"), path.Dir(name) == harnessDir && path.Ext(name) == ".go":
			sources[name] = read(name)
		}
		return nil
	})
	return testkit.Value(sources, err)
})

func inRootModule(dir string) bool {
	if dir == "." {
		return true
	}
	base := path.Base(dir)
	if strings.HasPrefix(base, ".") || base == "testdata" || base == "node_modules" {
		return false
	}
	_, err := fs.Stat(repository, dir+"/go.mod")
	return err != nil
}

var allTests = sync.OnceValue(func() []test { return findTests(testSources()) })

var testName = regexp.MustCompile(`^(Test|Fuzz)[^a-z]`)

func findTests(sources map[string]string) (tests []test) {
	all := functions{}
	for name, text := range sources {
		dir := path.Dir(name)
		needs := append(buildNeeds(text), testkit.FullVariable)
		file := testkit.Value(parser.ParseFile(token.NewFileSet(), name, text, parser.SkipObjectResolution))
		for _, declaration := range file.Decls {
			f, ok := declaration.(*ast.FuncDecl)
			if !ok || f.Recv != nil {
				continue
			}
			all[dir+"."+f.Name.Name] = f
			if testName.MatchString(f.Name.Name) && f.Name.Name != "TestMain" {
				tests = append(tests, test{dir: dir, name: f.Name.Name, needs: needs})
			}
		}
	}
	for i, t := range tests {
		tests[i].needs = slices.Concat(t.needs, all.gates(t.dir, t.name, nil))
	}
	return tests
}

// buildNeeds returns what a command needs to compile a file on the machines of CI.
func buildNeeds(text string) []string {
	firstLine, _, _ := strings.Cut(text, "\n")
	if !constraint.IsGoBuild(firstLine) {
		return nil
	}
	condition := testkit.Value(constraint.Parse(firstLine))
	holdsWith := func(tags ...string) bool {
		tags = append(tags, "linux", "unix", "amd64")
		return condition.Eval(func(tag string) bool { return slices.Contains(tags, tag) })
	}
	switch {
	case holdsWith():
		return nil
	case holdsWith("full", "invariants"):
		return []string{fullTag}
	default:
		return []string{firstLine} // which no command has
	}
}

// functions holds the functions by their directory and name.
type functions map[string]*ast.FuncDecl

// gates returns the variables and flags without which a function skips its test or a subtest. It
// follows the calls that are not behind a condition, within its package and to the harness.
func (all functions) gates(dir, name string, callers []string) (needs []string) {
	if inHarness, ok := strings.CutPrefix(name, "harness."); ok {
		dir = harnessDir
		name = inHarness
	}
	f := all[dir+"."+name]
	if f == nil || slices.Contains(callers, name) {
		return nil
	}
	ast.Inspect(f.Body, func(node ast.Node) bool {
		switch node := node.(type) {
		case *ast.IfStmt:
			needs = append(needs, gateOf(node)...)
			return false
		case *ast.CaseClause:
			return false
		case *ast.CallExpr:
			called := types.ExprString(node.Fun)
			if skipCall.MatchString(called) && len(callers) == 0 {
				needs = append(needs, "its call of "+called) // which no command has
			}
			needs = append(needs, all.gates(dir, called, append(callers, name))...)
		}
		return true
	})
	return needs
}

var (
	variableIsUnset = regexp.MustCompile(`^os\.Getenv\("(\w+)"\) (== ""|!= ".+")$`)
	skipCall        = regexp.MustCompile(`^[tf]\.Skip`)
	flagIsUnset     = regexp.MustCompile(`^!\*(\w+)$`)
)

// gateOf returns the variable or flag whose absence makes an if statement skip the test.
func gateOf(branch *ast.IfStmt) []string {
	if !slices.ContainsFunc(branch.Body.List, skips) {
		return nil
	}
	condition := types.ExprString(branch.Cond)
	if found := variableIsUnset.FindStringSubmatch(condition); found != nil {
		return []string{found[1]}
	}
	if found := flagIsUnset.FindStringSubmatch(condition); found != nil {
		return []string{"-" + found[1]}
	}
	return nil
}

func skips(statement ast.Stmt) bool {
	call, ok := statement.(*ast.ExprStmt)
	return ok && skipCall.MatchString(types.ExprString(call.X))
}
