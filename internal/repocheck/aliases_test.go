package repocheck

import (
	"go/ast"
	"go/doc/comment"
	"go/parser"
	"go/token"
	"io/fs"
	"maps"
	"path"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/internal/testkit"
)

// internalAliases has every public alias of an internal type.
var internalAliases = map[string]reflect.Type{
	"murmurate.BackupSummary":  reflect.TypeFor[murmurate.BackupSummary](),
	"murmurate.DoctorReport":   reflect.TypeFor[murmurate.DoctorReport](),
	"murmurate.RestoreOptions": reflect.TypeFor[murmurate.RestoreOptions](),
	"murmurate.RestoreReport":  reflect.TypeFor[murmurate.RestoreReport](),
	"murmurate.RestoreTally":   reflect.TypeFor[murmurate.RestoreTally](),
}

// go doc shows neither the fields nor the methods of an alias, and users cannot import an internal type.
// So the comment of its alias declares the fields in a block of code.
func TestCommentsOfAliasesListTheirFields(t *testing.T) {
	t.Parallel()
	comments := commentsOfInternalAliases(t)
	for name := range comments {
		if internalAliases[name] == nil {
			t.Errorf("add %s to internalAliases", name)
		}
	}
	for name, actual := range internalAliases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			got := declaredFields(structIn(t, comments[name]))
			if want := exportedFields(actual); !slices.Equal(got, want) {
				t.Errorf("its comment lists %q, but it has %q", got, want)
			}
			for method := range reflect.PointerTo(actual).Methods() {
				if !strings.Contains(comments[name], method.Name) {
					t.Errorf("its comment lacks the method %s", method.Name)
				}
			}
		})
	}
}

// commentsOfInternalAliases searches the repository's public packages. The names are as in internalAliases.
func commentsOfInternalAliases(t *testing.T) map[string]string {
	t.Helper()
	comments := make(map[string]string)
	err := filepath.WalkDir(".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case slices.Contains([]string{".git", "internal", "node_modules", "testdata"}, entry.Name()) && entry.IsDir():
			return fs.SkipDir
		case !strings.HasSuffix(name, ".go"), strings.HasSuffix(name, "_test.go"):
			return nil
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.ParseComments|parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		addInternalAliases(comments, file)
		return nil
	})
	testkit.Must(t, err)
	return comments
}

func addInternalAliases(comments map[string]string, file *ast.File) {
	for _, declaration := range file.Decls {
		group, ok := declaration.(*ast.GenDecl)
		if !ok {
			continue
		}
		for _, spec := range group.Specs {
			alias, ok := spec.(*ast.TypeSpec)
			if ok && alias.Assign.IsValid() && alias.Name.IsExported() && isInternal(file, alias.Type) {
				comments[file.Name.Name+"."+alias.Name.Name] = group.Doc.Text() + alias.Doc.Text()
			}
		}
	}
}

// isInternal reports whether a type in file is the name of one from an internal package.
func isInternal(file *ast.File, typ ast.Expr) bool {
	qualified, ok := typ.(*ast.SelectorExpr)
	if !ok {
		return false
	}
	qualifier := qualified.X.(*ast.Ident).Name
	return slices.ContainsFunc(file.Imports, func(spec *ast.ImportSpec) bool {
		imported := strings.Trim(spec.Path.Value, `"`)
		name := path.Base(imported)
		if spec.Name != nil {
			name = spec.Name.Name
		}
		return name == qualifier && strings.Contains(imported, "/internal/")
	})
}

// structIn parses the code in a comment as the fields of a struct.
func structIn(t *testing.T, text string) *ast.StructType {
	t.Helper()
	var fields strings.Builder
	for _, block := range new(comment.Parser).Parse(text).Content {
		if code, ok := block.(*comment.Code); ok {
			fields.WriteString(code.Text)
		}
	}
	parsed, err := parser.ParseExpr("struct {\n" + fields.String() + "}")
	testkit.Must(t, err)
	return parsed.(*ast.StructType)
}

// declaredFields returns the sorted names of the fields of s, and of the structs within it.
func declaredFields(s *ast.StructType) (names []string) {
	for node := range ast.Preorder(s) {
		inner, ok := node.(*ast.StructType)
		if !ok {
			continue
		}
		for _, field := range inner.Fields.List {
			for _, name := range field.Names {
				names = append(names, name.Name)
			}
		}
	}
	slices.Sort(names)
	return names
}

// exportedFields returns the sorted names of the fields of typ, and of the internal types within it that have no alias.
func exportedFields(typ reflect.Type) (names []string) {
	for field := range typ.Fields() {
		if !field.IsExported() {
			continue
		}
		names = append(names, field.Name)
		inner := field.Type
		for slices.Contains([]reflect.Kind{reflect.Map, reflect.Pointer, reflect.Slice}, inner.Kind()) {
			inner = inner.Elem()
		}
		hasAlias := slices.Contains(slices.Collect(maps.Values(internalAliases)), inner)
		if inner.Kind() == reflect.Struct && strings.Contains(inner.PkgPath(), "/internal/") && !hasAlias {
			names = append(names, exportedFields(inner)...)
		}
	}
	slices.Sort(names)
	return names
}
