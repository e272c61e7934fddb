// Typecheck reports the compile errors that the module has on the platforms in its arguments, such
// as linux/386, and calls that need a 64-bit alignment which 32-bit platforms do not give. It takes
// seconds, while a cross build takes minutes to compile the standard library and the dependencies.
package main

import (
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

var withTests = flag.Bool("tests", false, "also check the test files")

// listed is a package as "go list" describes it.
type listed struct {
	ImportPath, Dir string
	GoFiles         []string
	ImportMap       map[string]string
	DepOnly         bool
}

type importer func(path string) (*types.Package, error)

func (f importer) Import(path string) (*types.Package, error) { return f(path) }

func main() {
	log.SetFlags(0)
	flag.Parse()
	if flag.NArg() == 0 {
		log.Fatal("usage: go run .ci/typecheck.go [-tests] GOOS/GOARCH...")
	}

	failed := false
	for _, platform := range flag.Args() {
		system, arch, ok := strings.Cut(platform, "/")
		if !ok {
			log.Fatalf("%q is not a platform such as linux/386", platform)
		}
		check(system, arch, func(err error) {
			log.Printf("%s: %v", platform, err)
			failed = true
		})
	}
	if failed {
		os.Exit(1)
	}
}

func check(system, arch string, report func(error)) {
	list := exec.Command("go", "list", "-deps", fmt.Sprint("-test=", *withTests),
		"-json=ImportPath,Dir,GoFiles,ImportMap,DepOnly", "./...")
	list.Env = append(os.Environ(), "GOOS="+system, "GOARCH="+arch, "CGO_ENABLED=0")
	list.Stderr = os.Stderr
	out, err := list.Output()
	if err != nil {
		log.Fatal(err)
	}
	files := token.NewFileSet()
	checked := map[string]*types.Package{"unsafe": types.Unsafe}
	for packages := json.NewDecoder(bytes.NewReader(out)); packages.More(); { // dependencies come first
		var p listed
		if err := packages.Decode(&p); err != nil {
			log.Fatal(err)
		}
		isGeneratedTestMain := strings.HasSuffix(p.ImportPath, ".test")
		if isGeneratedTestMain || checked[p.ImportPath] != nil {
			continue
		}
		config := types.Config{
			Sizes: types.SizesFor("gc", arch), IgnoreFuncBodies: p.DepOnly, Error: report,
			Importer: importer(func(path string) (*types.Package, error) {
				// The map leads to a vendored package, or to one that includes its test files.
				if actual, ok := p.ImportMap[path]; ok {
					path = actual
				}
				return checked[path], nil
			}),
		}
		info := types.Info{Uses: make(map[*ast.Ident]types.Object)}
		checked[p.ImportPath], _ = config.Check(p.ImportPath, files, parse(files, &p), &info) // report has the errors
		for name, used := range info.Uses {
			if !p.DepOnly && needsAlignment(used) {
				report(fmt.Errorf("%v: atomic.%s panics on an unaligned field: use atomic.Int64 or atomic.Uint64", files.Position(name.Pos()), name.Name))
			}
		}
	}
}

func parse(files *token.FileSet, p *listed) (parsed []*ast.File) {
	for _, name := range p.GoFiles {
		file, err := parser.ParseFile(files, filepath.Join(p.Dir, name), nil, parser.SkipObjectResolution)
		if err != nil {
			log.Fatal(err)
		}
		parsed = append(parsed, file)
	}
	return parsed
}

func needsAlignment(o types.Object) bool {
	f, ok := o.(*types.Func)
	return ok && f.Pkg() != nil && f.Pkg().Path() == "sync/atomic" && strings.HasSuffix(f.Name(), "64")
}
