package api

import (
	"cmp"
	"go/importer"
	"go/token"
	"go/types"
	"io"
	"maps"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/internal/testkit"
)

const module = "github.com/murmurate/murmurate"

// libraries are the folders of the packages that can have promised names.
var libraries = []string{
	".", "client", "cluster", "config", "httpapi", "httpapi/jwtclaims", "limiter", "observe", "policy",
	"ring", "server", "server/envoy", "server/redis", "testcluster", "transport",
}

// api has the names that a program outside this module can use. They do not depend on where a type is
// declared, so a type may move if an alias stays behind.
type api struct {
	importer types.Importer
	// objects has the exported names, such as policy.Request, and their fields and methods, such as
	// policy.Request.Key. If a type has several names, its members are only under the one in typeNames.
	objects map[string]types.Object
	// typeNames has one name for each type. A type that programs can use but cannot name is called internal.NAME.
	typeNames map[*types.TypeName]string
}

func loadAPI(t *testing.T, promises map[string]string) *api {
	t.Helper()
	a := &api{importer: compile(t), objects: make(map[string]types.Object), typeNames: make(map[*types.TypeName]string)}
	for _, dir := range libraries {
		library := testkit.Value(a.importer.Import(strings.TrimSuffix(module+"/"+dir, "/.")))
		for _, name := range library.Scope().Names() {
			if token.IsExported(name) {
				a.objects[library.Name()+"."+name] = library.Scope().Lookup(name)
			}
		}
	}

	// Of a type's names, prefer the one under which it is promised, so that a new alias changes nothing.
	rank := func(name string) int {
		description, promised := promises[name]
		switch {
		case !promised:
			return 2
		case strings.HasPrefix(description, aliasPrefix):
			return 1
		}
		return 0
	}
	names := slices.SortedFunc(maps.Keys(a.objects), func(x, y string) int {
		return cmp.Or(cmp.Compare(rank(x), rank(y)), cmp.Compare(x, y))
	})
	for _, name := range names {
		if declared := declaredType(a.objects[name]); declared != nil && a.typeNames[declared] == "" {
			a.addType(name, declared)
		}
	}

	// Describing a name adds the internal types that it mentions, whose members may mention more.
	for known := 0; known < len(a.objects); {
		known = len(a.objects)
		for _, name := range slices.Sorted(maps.Keys(a.objects)) {
			if _, promised := promises[name]; promised {
				a.describe(name)
			}
		}
	}
	return a
}

// compile returns an importer of the libraries and all that they import.
func compile(t *testing.T) types.Importer {
	t.Helper()
	testkit.DependOnRepository(t)
	list := exec.Command("go", "-C", root, "list", "-export", "-deps", "-f", "{{.ImportPath}} {{.Export}}")
	for _, dir := range libraries {
		list.Args = append(list.Args, "./"+dir)
	}
	list.Stderr = t.Output()

	compiled := make(map[string]string)
	for line := range strings.Lines(string(testkit.Value(list.Output()))) {
		path, file, _ := strings.Cut(strings.TrimSpace(line), " ")
		compiled[path] = file
	}
	return importer.ForCompiler(token.NewFileSet(), "gc", func(path string) (io.ReadCloser, error) {
		return os.Open(compiled[path])
	})
}

// declaredType returns the declaration of the type that object names, if that is in this module, or else nil.
func declaredType(object types.Object) *types.TypeName {
	if _, isType := object.(*types.TypeName); !isType {
		return nil
	}
	named, isNamed := types.Unalias(object.Type()).(*types.Named)
	if !isNamed || !isOurs(named.Obj()) {
		return nil
	}
	return named.Obj()
}

func isOurs(object types.Object) bool {
	return object.Pkg() != nil && strings.HasPrefix(object.Pkg().Path(), module)
}

// addType gives a type its name, and adds its exported fields and methods.
func (a *api) addType(name string, declared *types.TypeName) {
	a.typeNames[declared] = name
	if a.objects[name] == nil {
		a.objects[name] = declared
	}

	add := func(member types.Object) {
		if member.Exported() {
			a.objects[name+"."+member.Name()] = member
		}
	}
	for _, receiver := range []types.Type{declared.Type(), types.NewPointer(declared.Type())} {
		for method := range types.NewMethodSet(receiver).Methods() {
			add(method.Obj())
		}
	}
	if structure, ok := declared.Type().Underlying().(*types.Struct); ok {
		for field := range structure.Fields() {
			add(field)
		}
	}
}

// canonical spells the name of a field or method with the name under which objects has it.
func (a *api) canonical(name string) string {
	owner, member, _ := strings.CutLast(name, ".")
	if declared := declaredType(a.objects[owner]); declared != nil {
		return a.typeNames[declared] + "." + member
	}
	return name
}
