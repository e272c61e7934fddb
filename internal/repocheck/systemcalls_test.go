package repocheck

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"regexp"
	"slices"
	"testing"

	"github.com/murmurate/murmurate/internal/testkit"
)

// forbidInProduct fails the test for each selector or literal of the product that matches pattern,
// except in the files and folders that are allowed.
func forbidInProduct(t *testing.T, pattern *regexp.Regexp, advice string, allowed ...string) {
	t.Helper()
	fset := token.NewFileSet()
	for _, file := range slices.Concat(goFiles(t, "."), goFiles(t, "contrib"), goFiles(t, "examples")) {
		if within(filepath.ToSlash(file), allowed...) {
			continue
		}
		parsed := testkit.Value(parser.ParseFile(fset, file, nil, parser.SkipObjectResolution))
		for node := range ast.Preorder(parsed) {
			var text string
			switch node := node.(type) {
			case *ast.SelectorExpr:
				text = types.ExprString(node)
			case *ast.BasicLit:
				text = node.Value
			default:
				continue
			}
			if pattern.MatchString(text) {
				t.Errorf("%s has %s: %s", fset.Position(node.Pos()), text, advice)
			}
		}
	}
}

// A comparison with syscall.ECONNREFUSED, or with its text, compiles on Windows and is never true there.
func TestSocketErrorsAreRecognizedInOnePlace(t *testing.T) {
	t.Parallel()
	const (
		unixNames    = `\.E(CONN[A-Z]+|ADDR[A-Z]+|HOST[A-Z]+|NET[A-Z]+|PIPE|TIMEDOUT|NOTCONN|ISCONN|SHUTDOWN|NOBUFS|MSGSIZE|AFNOSUPPORT|[MN]FILE)$`
		windowsNames = `\.(WSAE[A-Z]+|Errno)$`
		texts        = `(?i)^.(connection (refused|reset|timed out)|broken pipe|address already in use|no route to host|network is unreachable)`
	)
	pattern := regexp.MustCompile(unixNames + "|" + windowsNames + "|" + texts)
	forbidInProduct(t, pattern, "use socketerr.Is or socketerr.Mentions", "internal/base/socketerr", "internal/base/socket/syscalls_linux.go", "internal/testkit")
}

func TestOnlyTestsCanSkipSyncs(t *testing.T) {
	t.Parallel()
	forbidInProduct(t, regexp.MustCompile(`\.SkipSyncsForTests$`), "a real node must always sync",
		"internal/testkit/clusters.go", "internal/testkit/diskfault")
}
