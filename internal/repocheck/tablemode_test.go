package repocheck

import (
	"bytes"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/internal/testkit"
)

// mayCallNewTable has the patterns of the files that may create a table without limiter.NewNodeTable.
var mayCallNewTable = []string{
	"limiter/nodetable.go",

	// These also cover the tables that do not forget.
	"limiter/*_test.go",
	"limiter/limitertest/run.go",

	"internal/cli/replay/engine.go",   // must fail rather than forget
	"cluster/replication/holdings.go", // copies the options of the table that it was given
	"cluster/share/values.go",         // holds only Redis keys, which are never forgotten
}

// A test or benchmark that calls limiter.NewTable gets a mode that nodes do not run.
func TestTablesAreCreatedAsInANode(t *testing.T) {
	t.Parallel()
	call := []byte("limiter.NewTable" + "(") // in two parts, so that this file does not match
	err := fs.WalkDir(os.DirFS("."), ".", func(file string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		hidden := file != "." && strings.HasPrefix(entry.Name(), ".")
		if entry.IsDir() && (hidden || entry.Name() == "node_modules") {
			return fs.SkipDir
		}
		matches := func(pattern string) bool { return testkit.Value(path.Match(pattern, file)) }
		if path.Ext(file) != ".go" || slices.ContainsFunc(mayCallNewTable, matches) {
			return nil
		}

		source, err := os.ReadFile(file)
		if bytes.Contains(source, call) {
			t.Errorf("%s calls limiter.NewTable: use limiter.NewNodeTable, or give the reason in mayCallNewTable", file)
		}
		return err
	})
	testkit.Must(t, err)
}
