package murmurate_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

const module = "github.com/murmurate/murmurate"

// importRules is the architecture: each package, and what it may import of
// ours and of others, tests aside. A package that is not listed may import
// nothing, so a new package begins with a line here.
const importRules = `
internal/counter                 <
limiter                          < internal/base/codec internal/counter
internal/counter/countercall             < limiter internal/counter
limiter/limitertest              < limiter
limiter/limitertest/conformance  < limiter limiter/limitertest
ring                             <
policy                           < limiter internal/web/httpsyntax internal/web/denial internal/base/listenerlabel
internal/web/httpsyntax              <
internal/base/latecall                < limiter
internal/base/race                    <
internal/base/socket                  < internal/base/race
transport                        < limiter internal/counter internal/counter/countercall internal/base/certexpiry internal/base/codec internal/base/resources internal/base/latecall internal/base/socket
internal/cluster/base            < limiter ring
internal/cluster/clustertest     < limiter ring internal/cluster/base
internal/cluster/ownership       <
internal/cluster/sim             < internal/cluster/ownership
internal/cluster/overrides       < limiter internal/cluster/base internal/base/codec internal/base/resources
internal/cluster/fallback        < limiter internal/counter internal/counter/countercall ring internal/cluster/base internal/base/randid
internal/cluster/membership      < ring internal/cluster/base internal/base/codec internal/base/randid internal/base/resources
internal/cluster/driver          < limiter ring internal/cluster/base internal/cluster/fallback internal/cluster/ownership internal/base/codec internal/cluster/hotkey internal/base/latecall
internal/cluster/route           < limiter internal/counter/countercall internal/cluster/base internal/cluster/hotkey internal/base/randid internal/base/latecall
cluster                          < limiter ring internal/cluster/base internal/cluster/overrides internal/cluster/fallback internal/cluster/membership internal/cluster/driver internal/cluster/route internal/cluster/hotkey
journal/internal/wal             <
journal/internal/boltfile        <
journal/internal/bolttest        <
journal                          < limiter journal/internal/wal journal/internal/boltfile
internal/base/certexpiry              <
internal/base/apitoken                <
internal/base/codec                   <
internal/base/configfile              <
internal/web/denial                  <
internal/web/weborigin               <
internal/testkit/diskfault               <
internal/node/hostaddr                <
internal/cluster/hotkey                  < limiter
internal/web/bodyfield               < internal/web/httpsyntax
internal/web/jwtauth                 <
internal/testkit/leak                    <
internal/cli/load                    <
internal/testkit/memnet                  <
internal/testkit/fulltest                <
internal/base/randid                  <
internal/base/resources               < limiter
internal/serve/connlimit               < internal/base/socket
internal/serve/budget                  < internal/base/logsample
internal/serve/fastserve               < internal/serve/budget internal/serve/connlimit internal/base/socket
internal/testkit/testcert                <
internal/base/token                   <
internal/node/identitykey             < transport cluster internal/base/token
internal/node/receipt                 < limiter transport internal/base/codec internal/base/token
internal/node/testhook                < transport cluster journal
internal/base/logsample               <
internal/monitor/tracing                 < limiter policy internal/node/decide
internal/monitor/tracing/tracingtest     <
internal/node/datadir                 < limiter ring cluster journal internal/base/codec internal/web/limitspec policy
internal/node/tables                  < limiter policy ring cluster internal/base/resources
internal/node/peering                 < limiter ring transport cluster internal/base/latecall
internal/node/policydigest            < policy
internal/node/overrideindex           < limiter policy cluster
internal/monitor/topkeys                 < limiter
internal/base/listenerlabel           <
internal/node/durableshare            < limiter ring transport cluster internal/base/codec internal/base/randid
internal/node/decide                  < internal/node/durableshare limiter internal/counter internal/counter/countercall policy transport cluster internal/base/logsample internal/node/overrideindex internal/base/randid internal/node/receipt internal/base/token internal/monitor/topkeys internal/base/latecall
internal/node/lease                   < limiter policy cluster internal/base/codec internal/node/decide internal/base/randid internal/base/token
internal/serve/resp                    < limiter policy internal/counter internal/node/decide internal/base/listenerlabel internal/base/logsample internal/base/apitoken internal/serve/budget
.                                < limiter ring policy transport cluster internal/node/datadir internal/node/decide internal/node/durableshare internal/node/hostaddr internal/node/identitykey internal/node/lease internal/node/overrideindex internal/node/peering internal/node/policydigest internal/node/tables internal/node/testhook internal/base/token internal/base/waiter internal/node/backup internal/backupfile internal/node/peercall internal/serve/demohook internal/base/latecall internal/node/takeover
httpapi                          < limiter policy internal/web/bodyfield internal/web/httpsyntax internal/web/denial internal/base/resources internal/web/weborigin internal/web/limitspec internal/web/wire internal/backupfile internal/monitor/topkeys internal/base/listenerlabel internal/base/apitoken internal/base/latecall internal/serve/budget
httpapi/jwtclaims                < policy internal/web/httpsyntax internal/web/jwtauth
observe                          < . internal/base/listenerlabel internal/monitor/metrictap limiter cluster transport httpapi httpapi/jwtclaims
internal/base/waiter                  < limiter policy
internal/web/limitspec               < limiter policy
internal/web/wire                    < limiter policy internal/base/codec internal/web/httpsyntax internal/web/limitspec
internal/web/remote                  <
client                           < limiter policy internal/web/limitspec internal/web/remote internal/base/waiter internal/web/wire
internal/cli/atomicfile              <
internal/backupfile              < limiter internal/base/codec
internal/node/backup                  < internal/base/resources limiter ring policy cluster internal/backupfile internal/node/identitykey internal/node/overrideindex internal/node/peercall
internal/node/peercall                < transport cluster
internal/cli/accesslog               < internal/web/httpsyntax
internal/monitor/activity                < . cluster observe policy internal/monitor/metrictap internal/node/peercall internal/node/takeover
internal/node/takeover                <
internal/monitor/metrictap               <
internal/serve/demohook                <
internal/monitor/dashboard               <
internal/cli/accesslog/accesslogtest < internal/cli/accesslog
internal/wait                    < limiter policy internal/node/decide internal/node/lease
testcluster                      < . cluster limiter policy internal/testkit/memnet internal/base/randid
testcluster/integration          <
testcluster/scenario             < . testcluster cluster limiter policy
config                           < . policy limiter cluster internal/base/resources internal/base/configfile internal/node/identitykey internal/web/jwtauth internal/web/weborigin
internal/cli/replay                  < cluster config limiter policy internal/cli/accesslog internal/node/identitykey internal/cli/logrequest internal/cli/logsort
internal/serve/fromconfig              < . cluster config httpapi httpapi/jwtclaims policy
server                           < . internal/base/apitoken internal/serve/budget internal/monitor/activity internal/monitor/dashboard internal/serve/demohook internal/monitor/metrictap cluster config httpapi httpapi/jwtclaims observe policy internal/serve/connlimit internal/serve/fastserve internal/serve/fromconfig internal/base/resources internal/base/certexpiry internal/monitor/tracing internal/node/peercall internal/monitor/topkeys internal/serve/listeners
internal/testkit/servertest              < server internal/testkit/testcert
internal/serve/listeners               < . config httpapi internal/monitor/metrictap internal/monitor/tracing internal/serve/budget
server/redis                     < . config internal/node/decide internal/serve/listeners internal/monitor/metrictap internal/serve/resp
server/envoy                     < config httpapi internal/node/decide internal/serve/envoy internal/serve/envoy/rules internal/serve/envoy/xds internal/serve/listeners internal/monitor/metrictap internal/monitor/tracing
cmd/murmurate                    < . internal/monitor/activity internal/serve/demohook config httpapi httpapi/jwtclaims server cluster limiter policy internal/base/configfile internal/serve/fromconfig internal/node/identitykey internal/cli/load client internal/cli/atomicfile internal/backupfile internal/monitor/topkeys internal/cli/replay internal/cli/accesslog internal/cli/logsort internal/cli/logrequest internal/cli/suggest internal/serve/listeners server/redis server/envoy
internal/cli/logsort                 < internal/cli/accesslog
internal/cli/logrequest              < config httpapi policy internal/cli/accesslog internal/serve/fromconfig internal/web/httpsyntax
internal/cli/suggest                 < config policy internal/cli/accesslog internal/cli/logrequest internal/cli/logsort
internal/serve/envoy/rules             < limiter internal/base/configfile
internal/serve/envoy                   < limiter cluster internal/monitor/tracing internal/counter internal/node/decide internal/serve/envoy/rules internal/base/listenerlabel internal/base/logsample internal/base/apitoken internal/serve/budget internal/web/weborigin
internal/serve/envoy/xds               < internal/serve/envoy/rules internal/base/logsample
`

// thirdPartyRules says which package may import which module. Each module
// stays in one place, except the hash that two pure packages share.
const thirdPartyRules = `
limiter       < github.com/cespare/xxhash/v2
ring          < github.com/cespare/xxhash/v2 github.com/buraksezer/consistent
cluster       < github.com/hashicorp/memberlist github.com/dchest/siphash
internal/cluster/ownership < github.com/cespare/xxhash/v2
internal/cluster/driver < github.com/cespare/xxhash/v2
internal/cluster/sim < github.com/cespare/xxhash/v2
internal/cluster/membership < github.com/cespare/xxhash/v2 github.com/hashicorp/memberlist
internal/cli/replay < github.com/cespare/xxhash/v2
journal       < golang.org/x/sys
journal/internal/wal < github.com/cespare/xxhash/v2
journal/internal/bolttest < go.etcd.io/bbolt
.             < github.com/cespare/xxhash/v2
internal/testkit/diskfault < golang.org/x/sys
internal/cli/accesslog < golang.org/x/text
internal/web/jwtauth < github.com/golang-jwt/jwt/v5
internal/serve/envoy < github.com/envoyproxy/go-control-plane/envoy google.golang.org/grpc google.golang.org/protobuf
internal/serve/fastserve < github.com/valyala/fasthttp golang.org/x/net/http/httpguts
internal/testkit/leak < go.uber.org/goleak
internal/monitor/tracing < go.opentelemetry.io/otel go.opentelemetry.io/proto/otlp/trace google.golang.org/protobuf
internal/monitor/tracing/tracingtest < go.opentelemetry.io/proto/otlp google.golang.org/protobuf
internal/testkit/memnet < github.com/hashicorp/memberlist
httpapi       < github.com/dunglas/httpsfv
observe       < github.com/prometheus/client_golang
config        < github.com/spf13/viper github.com/go-viper/mapstructure/v2 go.yaml.in/yaml/v3
internal/base/configfile < go.yaml.in/yaml/v3 github.com/pelletier/go-toml/v2
cmd/murmurate < github.com/spf13/cobra github.com/spf13/pflag github.com/KimMachineGun/automemlimit github.com/schollz/progressbar/v3 golang.org/x/term go.yaml.in/yaml/v3
internal/cli/load < github.com/HdrHistogram/hdrhistogram-go
internal/cli/suggest < github.com/cespare/xxhash/v2
internal/serve/envoy/rules < go.yaml.in/yaml/v3
internal/serve/envoy/xds < google.golang.org/grpc google.golang.org/protobuf github.com/envoyproxy/go-control-plane
`

// pure packages take the time as an argument and start no goroutine.
var pure = []string{"limiter", "ring", "policy", "internal/counter", "internal/cluster/hotkey", "internal/cluster/ownership", "internal/cluster/sim"}

func TestImportsFollowTheArchitecture(t *testing.T) {
	t.Parallel()
	ours, others := parseRules(importRules), parseRules(thirdPartyRules)
	for dir, imports := range packageImports(t) {
		allowed, known := ours[dir]
		if !known {
			t.Errorf("package %s is not in importRules", dir)
		}
		for _, imported := range imports {
			switch {
			case strings.HasPrefix(imported, module):
				rel := cleanRel(strings.TrimPrefix(imported, module))
				if !slices.Contains(allowed, rel) {
					t.Errorf("%s imports %s, which its line in importRules does not allow", dir, rel)
				}
			case strings.Contains(imported, "."):
				if !slices.ContainsFunc(others[dir], func(m string) bool { return imported == m || strings.HasPrefix(imported, m+"/") }) {
					t.Errorf("%s imports %s, which its line in thirdPartyRules does not allow", dir, imported)
				}
			}
		}
	}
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
					t.Errorf("%s starts a goroutine: that is for others", fset.Position(n.Pos()))
				case *ast.SelectorExpr:
					if x, ok := n.X.(*ast.Ident); ok && x.Name == "time" && slices.Contains(clocks, n.Sel.Name) {
						t.Errorf("%s uses time.%s: time is an argument there", fset.Position(n.Pos()), n.Sel.Name)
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

// packageImports returns what the non-test files of every package import,
// except of the folders that are not part of the product.
func packageImports(t *testing.T) map[string][]string {
	t.Helper()
	found := make(map[string][]string)
	for _, file := range goFiles(t, ".") {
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

func cleanRel(rel string) string {
	if rel == "" {
		return "."
	}
	return strings.TrimPrefix(rel, "/")
}

// An application that embeds a node links memberlist and its dependencies, the ring, the
// hashes and the header encoder. This test fails when that grows.
func TestEmbeddingLinksFewModules(t *testing.T) {
	t.Parallel()
	out, err := exec.Command("go", "list", "-deps", "-f", "{{with .Module}}{{.Path}}{{end}}", ".", "./httpapi").Output()
	if err != nil {
		t.Fatal(err)
	}
	linked := slices.Compact(slices.Sorted(strings.FieldsSeq(string(out))))
	allowed := strings.Fields(module + `
		github.com/buraksezer/consistent github.com/cespare/xxhash/v2 github.com/dchest/siphash
		github.com/dunglas/httpsfv golang.org/x/sys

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
	const envoy, redis = `google\.golang\.org/grpc|envoy`, `internal/serve/resp|redis`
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
