package repocheck

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/internal/testkit"
)

const (
	module = "github.com/murmurate/murmurate"
	xxhash = "github.com/cespare/xxhash/v2"
)

// layers is the architecture, from the bottom up. A package may import packages of its own line
// and of earlier lines. A name covers the packages below it, unless they are listed themselves.
// The first line has only internal/base, so its helpers import nothing else of ours.
const layers = `
internal/base
health internal/invariants internal/timing internal/httpsyntax limiter/keyspace policy/denial
limiter ring internal/overload policy/tokenusage
policy
config/diff config/syntax internal/access internal/activity internal/auditlog internal/doctor internal/graceful internal/resources internal/store/backupfile internal/waiter
httpapi/jwtclaims httpapi/request httpapi/response httpapi/routescope httpapi/wire internal/budget
cluster transport internal/store/boltfile internal/store/wal
internal/node internal/store client httpapi
.
config observe
server
internal/cli cmd
integration internal/repocheck internal/testkit testcluster
`

// separate lists packages that must not import others although the layers allow it.
const separate = `
cluster           < transport internal/store policy httpapi
transport         < cluster internal/store policy httpapi
internal/store    < transport httpapi cluster/hotkey cluster/membership cluster/route
cluster/ledger    < cluster/replication cluster/membership
cluster/ownership < limiter ring cluster internal/base internal/overload internal/resources internal/timing/tick
cluster/route     < cluster/replication cluster/ownership
cluster/share     < cluster/replication cluster/ownership
httpapi           < internal/node cluster transport internal/store/wal
client            < internal/node cluster transport internal/store httpapi/internal httpapi/jwtclaims httpapi/request httpapi/response
`

// thirdPartyRules says which package may import which other module. Any package may use xxhash.
const thirdPartyRules = `
ring          < github.com/buraksezer/consistent
cluster       < github.com/hashicorp/memberlist github.com/dchest/siphash
cluster/membership < github.com/hashicorp/memberlist
internal/store < golang.org/x/sys
internal/base/plaintext < golang.org/x/text
internal/base/socket < golang.org/x/sys
internal/base/uptime < golang.org/x/sys
internal/store/boltfile/bolttest < go.etcd.io/bbolt
internal/testkit/diskfault < golang.org/x/sys
internal/cli/accesslog < golang.org/x/text
httpapi/jwtclaims < github.com/golang-jwt/jwt/v5
server/envoy < github.com/envoyproxy/go-control-plane/envoy google.golang.org/grpc google.golang.org/protobuf
server/httploop < github.com/valyala/fasthttp golang.org/x/net/http/httpguts
server/redis/lua < github.com/yuin/gopher-lua
internal/testkit < go.uber.org/goleak
observe/tracing < go.opentelemetry.io/otel go.opentelemetry.io/proto/otlp/trace google.golang.org/protobuf
observe/tracing/tracingtest < go.opentelemetry.io/proto/otlp google.golang.org/protobuf
internal/testkit/memnet < github.com/hashicorp/memberlist
httpapi/response < github.com/dunglas/httpsfv
observe < github.com/prometheus/client_golang github.com/prometheus/client_model
config        < github.com/spf13/viper github.com/go-viper/mapstructure/v2 go.yaml.in/yaml/v3
config/syntax < go.yaml.in/yaml/v3 github.com/pelletier/go-toml/v2
cmd/murmurate < github.com/spf13/cobra github.com/spf13/pflag github.com/KimMachineGun/automemlimit github.com/schollz/progressbar/v3 golang.org/x/term go.yaml.in/yaml/v3
internal/cli/load < github.com/HdrHistogram/hdrhistogram-go
server/envoy/rules < go.yaml.in/yaml/v3
server/envoy/xds < google.golang.org/grpc google.golang.org/protobuf github.com/envoyproxy/go-control-plane
`

// pure packages take the time as an argument and start no goroutine.
var pure = []string{
	"limiter", "ring", "policy", "cluster/clock", "cluster/hotkey", "cluster/ownership",
	"cluster/overrides/internal/replica", "internal/testkit/ownershipsim", "internal/node/durableshare/offline",
}

func TestImportsFollowTheArchitecture(t *testing.T) {
	t.Parallel()
	forbidden := parseRules(separate)
	modules := parseRules(thirdPartyRules)
	imports := packageImports(t, ".")
	for _, name := range slices.Concat(strings.Fields(layers), slices.Collect(maps.Keys(forbidden)), slices.Collect(maps.Keys(modules))) {
		if _, err := os.Stat(name); err != nil {
			t.Errorf("a rule names %s, which does not exist", name)
		}
	}
	for dir, paths := range imports {
		if layerOf(dir) < 0 {
			t.Errorf("package %s is in no layer", dir)
		}
		for _, imported := range paths {
			if !within(imported, module) {
				if strings.Contains(imported, ".") && imported != xxhash && !within(imported, modules[dir]...) {
					t.Errorf("%s imports %s, which thirdPartyRules does not allow", dir, imported)
				}
				continue
			}
			imported = path.Clean("." + strings.TrimPrefix(imported, module))
			if layerOf(imported) > layerOf(dir) {
				t.Errorf("%s imports %s, which is in a higher layer", dir, imported)
			}
			for from, others := range forbidden {
				if within(dir, from) && within(imported, others...) {
					t.Errorf("%s imports %s, but must stay separate from it", dir, imported)
				}
			}
		}
	}
}

// A reader must be able to copy an example into another module, where Go refuses to import our
// internal packages.
func TestExamplesImportOnlyPublicPackages(t *testing.T) {
	t.Parallel()
	examples := packageImports(t, "examples")
	if len(examples) == 0 {
		t.Fatal("found no examples")
	}
	for dir, paths := range examples {
		for _, imported := range paths {
			internal := slices.Contains(strings.Split(imported, "/"), "internal")
			if internal || within(imported, module+"/examples") {
				t.Errorf("%s imports %s, so it cannot be copied out on its own", dir, imported)
			}
		}
	}
}

// layerOf returns the line of layers that has the longest name covering dir, or -1.
func layerOf(dir string) int {
	layer := -1
	longest := ""
	for i, line := range strings.Split(layers, "\n") {
		for name := range strings.FieldsSeq(line) {
			if within(dir, name) && len(name) > len(longest) {
				layer = i
				longest = name
			}
		}
	}
	return layer
}

// within reports whether the path is one of roots, or below one.
func within(path string, roots ...string) bool {
	return slices.ContainsFunc(roots, func(root string) bool { return path == root || strings.HasPrefix(path, root+"/") })
}

func TestPurePackagesStartNothing(t *testing.T) {
	t.Parallel()
	clocks := []string{"Now", "Since", "Until", "Sleep", "After", "AfterFunc", "NewTimer", "NewTicker", "Tick"}
	for _, dir := range pure {
		for _, file := range goFiles(t, dir) {
			fset := token.NewFileSet()
			parsed, err := parser.ParseFile(fset, file, nil, 0)
			if err != nil {
				t.Fatal(err)
			}
			ast.Inspect(parsed, func(n ast.Node) bool {
				switch n := n.(type) {
				case *ast.GoStmt:
					t.Errorf("%s starts a goroutine", fset.Position(n.Pos()))
				case *ast.SelectorExpr:
					if x, ok := n.X.(*ast.Ident); ok && x.Name == "time" && slices.Contains(clocks, n.Sel.Name) {
						t.Errorf("%s uses time.%s, but must take the time as an argument", fset.Position(n.Pos()), n.Sel.Name)
					}
				}
				return true
			})
		}
	}
}

// parseRules reads "package < import import" lines.
func parseRules(text string) map[string][]string {
	rules := make(map[string][]string)
	for line := range strings.Lines(text) {
		name, imports, found := strings.Cut(line, "<")
		if found {
			rules[strings.TrimSpace(name)] = strings.Fields(imports)
		}
	}
	return rules
}

// packageImports returns what the non-test files of every package below root import,
// except in the subdirectories that are not part of the product.
func packageImports(t *testing.T, root string) map[string][]string {
	t.Helper()
	found := make(map[string][]string)
	for _, file := range goFiles(t, root) {
		dir := path.Dir(filepath.ToSlash(file))
		parsed, err := parser.ParseFile(token.NewFileSet(), file, nil, parser.ImportsOnly)
		if err != nil {
			t.Fatal(err)
		}
		found[dir] = slices.Grow(found[dir], 1)
		for _, spec := range parsed.Imports {
			imported, err := strconv.Unquote(spec.Path.Value)
			if err != nil {
				t.Fatal(err)
			}
			found[dir] = append(found[dir], imported)
		}
	}
	return found
}

func goFiles(t *testing.T, root string) []string {
	t.Helper()
	var files []string
	err := filepath.WalkDir(root, func(file string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		name := entry.Name()
		if entry.IsDir() && file != root && (strings.HasPrefix(name, ".") || slices.Contains([]string{"bench", "contrib", "e2e", "examples", "node_modules", "testdata"}, name)) {
			return fs.SkipDir
		}
		if strings.HasSuffix(name, ".go") && !strings.HasSuffix(name, "_test.go") {
			files = append(files, file)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}

// An application that embeds a node links memberlist and its dependencies, the ring, the
// hashes, the header encoder and the decoder of UTF-16. This test fails when that grows.
func TestEmbeddingLinksFewModules(t *testing.T) {
	t.Parallel()
	testkit.DependOnRepository(t)
	out, err := exec.Command("go", "list", "-deps", "-f", "{{with .Module}}{{.Path}}{{end}}", ".", "./httpapi").Output()
	if err != nil {
		t.Fatal(err)
	}
	linked := slices.Compact(slices.Sorted(strings.FieldsSeq(string(out))))
	allowed := strings.Fields(module + `
		github.com/buraksezer/consistent github.com/cespare/xxhash/v2 github.com/dchest/siphash
		github.com/dunglas/httpsfv golang.org/x/sys golang.org/x/text

		github.com/hashicorp/memberlist github.com/google/btree github.com/hashicorp/errwrap
		github.com/hashicorp/go-immutable-radix github.com/hashicorp/go-metrics
		github.com/hashicorp/go-msgpack/v2 github.com/hashicorp/go-multierror
		github.com/hashicorp/go-sockaddr github.com/hashicorp/golang-lru github.com/miekg/dns
		github.com/sean-/seed golang.org/x/net`)
	if !slices.Contains(linked, module) {
		t.Fatalf("go list printed %q", out)
	}
	for _, m := range linked {
		if !slices.Contains(allowed, m) {
			t.Errorf("the root and httpapi link %s", m)
		}
	}
}

// Only programs that import server/redis or server/envoy link those listeners.
func TestListenersAreLinkedOnlyOnRequest(t *testing.T) {
	t.Parallel()
	testkit.DependOnRepository(t)
	const envoy, redis = `google\.golang\.org/grpc|envoy`, `server/redis|redis|lua`
	for packages, forbidden := range map[string]string{
		". ./httpapi ./client ./server": envoy + "|" + redis,
		"./server/redis":                envoy,
		". ./httpapi ./client":          "fasthttp",
	} {
		linked, err := exec.Command("go", append([]string{"list", "-deps"}, strings.Fields(packages)...)...).Output()
		if found := regexp.MustCompile(".*(" + forbidden + ").*").Find(linked); err != nil || found != nil {
			t.Errorf("%s link %s, %v", packages, found, err)
		}
	}
}

// Users can import more than we promise, so each such package must tell them.
func TestPackagesWithoutPromisedNamesSaySo(t *testing.T) {
	t.Parallel()
	promised := "\n" + string(testkit.Value(os.ReadFile("compat/api/names.txt")))
	comments := make(map[string]string)
	for _, file := range goFiles(t, ".") {
		dir := path.Dir(filepath.ToSlash(file))
		parsed := testkit.Value(parser.ParseFile(token.NewFileSet(), file, nil, parser.PackageClauseOnly|parser.ParseComments))
		// The promised names of health are those of its aliases.
		isPromised := strings.Contains(promised, "\n"+parsed.Name.Name+".") || dir == "health"
		isInternal := slices.Contains(strings.Split(dir, "/"), "internal")
		isLibrary := parsed.Name.Name != "main" && !within(dir, "integration", "server/accesstest")
		if isLibrary && !isInternal && !isPromised {
			comments[dir] += strings.Join(strings.Fields(parsed.Doc.Text()), " ")
		}
	}
	if len(comments) == 0 {
		t.Fatal("found no such package")
	}
	for dir, comment := range comments {
		if !strings.Contains(comment, "can change in any release") {
			t.Errorf("the comment of %s does not say that its names can change in any release", dir)
		}
	}
}
