package limiter_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/internal/testkit"
)

// The linter accepts any switch that has a default, and cannot be stricter for one type alone. This test
// needs no type information, because a switch over algorithms names their constants.
func TestCodeTreatsEveryAlgorithm(t *testing.T) {
	t.Parallel()
	constants := algorithmConstants(t)
	files := token.NewFileSet()
	switches := 0

	for _, file := range parseSources(t, files, constants) {
		s := source{constants: constants, inLimiter: file.Name.Name == "limiter"}
		ast.Inspect(file, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.SwitchStmt:
				missing := s.missingCases(n)
				if len(missing) == len(constants) {
					break // it switches over something else
				}
				switches++
				if len(missing) > 0 {
					t.Errorf("%v: the switch lacks %s: add a case, or use a field of Algorithm.Properties",
						files.Position(n.Pos()), strings.Join(missing, ", "))
				}
			case *ast.BinaryExpr:
				if value := s.comparedTwice(n); value != "" {
					t.Errorf("%v: %s is compared with several algorithms: use a field of Algorithm.Properties", files.Position(n.Pos()), value)
					return false
				}
			}
			return true
		})
	}

	if switches == 0 {
		t.Error("found no switch over algorithms")
	}
}

// source finds algorithms in the syntax of one file.
type source struct {
	constants []string
	inLimiter bool
}

// algorithmOf returns the constant that e names, or "".
func (s source) algorithmOf(e ast.Expr) string {
	name, qualified := strings.CutPrefix(types.ExprString(e), "limiter.")
	if (qualified || s.inLimiter) && slices.Contains(s.constants, name) {
		return name
	}
	return ""
}

// missingCases returns the constants for which n has no case.
func (s source) missingCases(n *ast.SwitchStmt) []string {
	missing := slices.Clone(s.constants)
	for _, clause := range n.Body.List {
		for _, e := range clause.(*ast.CaseClause).List {
			missing = slices.DeleteFunc(missing, func(name string) bool { return name == s.algorithmOf(e) })
		}
	}
	return missing
}

// comparedTwice returns a value that a condition compares with more than one algorithm, or "".
func (s source) comparedTwice(condition *ast.BinaryExpr) string {
	seen := make(map[string]bool)
	for _, value := range s.comparedValues(condition) {
		if seen[value] {
			return value
		}
		seen[value] = true
	}
	return ""
}

// comparedValues returns the left side of each comparison with an algorithm in a condition.
func (s source) comparedValues(condition ast.Expr) []string {
	e, isBinary := ast.Unparen(condition).(*ast.BinaryExpr)
	switch {
	case !isBinary:
	case e.Op == token.LOR, e.Op == token.LAND:
		return append(s.comparedValues(e.X), s.comparedValues(e.Y)...)
	case s.algorithmOf(e.Y) != "":
		return []string{types.ExprString(e.X)}
	}
	return nil
}

// algorithmConstants returns the names of the constants of limiter.Algorithm in numeric order. It reads
// the source, so that it also finds a constant that the table lacks.
func algorithmConstants(t *testing.T) (names []string) {
	t.Helper()
	file, err := parser.ParseFile(token.NewFileSet(), filepath.Join(root, "limiter/algorithm.go"), nil, 0)
	testkit.Must(t, err)
	for _, declaration := range file.Decls {
		if group, ok := declaration.(*ast.GenDecl); ok && group.Tok == token.CONST {
			for _, spec := range group.Specs {
				names = append(names, spec.(*ast.ValueSpec).Names[0].Name)
			}
			return names
		}
	}
	t.Fatal("limiter/algorithm.go has no constants")
	return nil
}

// parseSources returns the repository's Go files that have one of the words, except for tests.
func parseSources(t *testing.T, files *token.FileSet, words []string) (parsed []*ast.File) {
	t.Helper()
	repository := os.DirFS(root)
	err := fs.WalkDir(repository, ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil: // it may be a node's data, or have just been removed
			return fs.SkipDir
		case slices.Contains([]string{".git", "node_modules", "testdata"}, entry.Name()) && entry.IsDir():
			return fs.SkipDir
		case !strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "_test.go"):
			return nil
		}
		data, err := fs.ReadFile(repository, name)
		text := string(data)
		if !slices.ContainsFunc(words, func(word string) bool { return strings.Contains(text, word) }) {
			return err
		}
		file, err := parser.ParseFile(files, name, text, parser.SkipObjectResolution)
		parsed = append(parsed, file)
		return err
	})
	testkit.Must(t, err)
	return parsed
}
