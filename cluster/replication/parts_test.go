package replication

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/internal/testkit"
)

// parts has a line for each part, with the types that hold its state.
const parts = `
Driver Owner env
turbulence
holdings tables holding backlog
escrow
clockSync
rings
ownerFollower vacancy
peers link
probes
exitWatch idleSession
streamSet stream streamMessage inbox
handoffSender handoff deferredQueue
replicator changeBatch
confirmer confirmation awaitedReplies
disk pendingSave diskJudge
reporter
`

// partOf returns the part that a type belongs to, or "" for a plain value such as a message.
func partOf(typeName string) string {
	for line := range strings.Lines(parts) {
		if names := strings.Fields(line); slices.Contains(names, typeName) {
			return names[0]
		}
	}
	return ""
}

func TestNoPartWritesAFieldOfAnother(t *testing.T) {
	t.Parallel()
	fset := token.NewFileSet()
	paths, err := filepath.Glob("*.go")
	testkit.Must(t, err)
	var files []*ast.File
	for _, path := range paths {
		if !strings.HasSuffix(path, "_test.go") {
			file, err := parser.ParseFile(fset, path, nil, 0)
			testkit.Must(t, err)
			files = append(files, file)
		}
	}

	// Without an importer the check has errors, but it still resolves this package's own fields.
	info := &types.Info{Uses: make(map[*ast.Ident]types.Object)}
	pkg, _ := (&types.Config{Error: func(error) {}}).Check("driver", fset, files, info)
	owners := make(map[types.Object]string)
	for name := range strings.FieldsSeq(parts) {
		for field := range pkg.Scope().Lookup(name).Type().Underlying().(*types.Struct).Fields() {
			owners[field] = partOf(name)
		}
	}

	ownWrites := 0
	for _, file := range files {
		for _, declaration := range file.Decls {
			function, is := declaration.(*ast.FuncDecl)
			if !is || function.Recv == nil {
				continue // a constructor fills the fields of its result
			}
			writer := partOf(strings.TrimPrefix(types.ExprString(function.Recv.List[0].Type), "*"))
			for _, target := range writtenBy(function) {
				switch owner := ownerOf(target, info, owners); owner {
				case "":
				case writer:
					ownWrites++
				default:
					t.Errorf("%s: %s writes %s, which belongs to %s", fset.Position(target.Pos()), writer, types.ExprString(target), owner)
				}
			}
		}
	}
	if ownWrites < 100 {
		t.Errorf("found only %d writes of a part to its own fields", ownWrites)
	}
}

// writtenBy returns the expressions that a function assigns, clears, deletes from or changes atomically.
func writtenBy(function *ast.FuncDecl) (targets []ast.Expr) {
	ast.Inspect(function, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.AssignStmt:
			targets = append(targets, n.Lhs...)
		case *ast.IncDecStmt:
			targets = append(targets, n.X)
		case *ast.CallExpr:
			method, isMethod := n.Fun.(*ast.SelectorExpr)
			if slices.Contains([]string{"clear", "delete", "maps.DeleteFunc"}, types.ExprString(n.Fun)) {
				targets = append(targets, n.Args[0])
			} else if isMethod && slices.Contains([]string{"Store", "Swap", "CompareAndSwap"}, method.Sel.Name) && len(n.Args) > 0 {
				targets = append(targets, method.X)
			}
		}
		return true
	})
	return targets
}

// ownerOf returns the part that has the innermost field in an expression such as a.b[c].d, or "".
func ownerOf(e ast.Expr, info *types.Info, owners map[types.Object]string) string {
	switch e := e.(type) {
	case *ast.SelectorExpr:
		if owner := owners[info.Uses[e.Sel]]; owner != "" {
			return owner
		}
		return ownerOf(e.X, info, owners)
	case *ast.IndexExpr:
		return ownerOf(e.X, info, owners)
	case *ast.SliceExpr:
		return ownerOf(e.X, info, owners)
	}
	return ""
}
