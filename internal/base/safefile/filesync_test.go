package safefile_test

import (
	"flag"
	"os"
	"path/filepath"
	"testing"

	"github.com/murmurate/murmurate/internal/base/safefile"
	"github.com/murmurate/murmurate/internal/testkit"
)

func TestSyncsCannotBeSkippedOutsideATest(t *testing.T) {
	// Other programs lack the flags of package testing.
	flags := flag.CommandLine
	flag.CommandLine = flag.NewFlagSet("murmurate", flag.ContinueOnError)
	defer func() { flag.CommandLine = flags }()

	// A sync of a closed file fails, which shows that it was tried.
	closed := testkit.Value(os.Create(filepath.Join(t.TempDir(), "file")))
	testkit.Must(t, closed.Close())
	defer func() {
		if recover() == nil {
			t.Error("SkipForTests did not panic")
		}
		if safefile.Sync(closed) == nil || safefile.SyncData(closed) == nil {
			t.Error("a sync was skipped")
		}
	}()
	safefile.SkipSyncsForTests(true)
}
