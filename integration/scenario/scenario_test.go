package scenario_test

import (
	"flag"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/integration/scenario"
	"github.com/murmurate/murmurate/internal/base/race"
	"github.com/murmurate/murmurate/internal/testkit"
)

var (
	update = flag.Bool("update", false, "write what the scenarios say into their files")
	file   = flag.String("file", "", "a scenario to play instead of those in testdata")
)

func TestMain(m *testing.M) {
	flag.Parse()
	if !*mutations && !*searched { // TestMutations runs programs from t.TempDir, which /dev/shm may forbid
		testkit.TuneForClusters()
	}
	testkit.Main(m)
}

// virtual skips tests in bubbles under the race detector, which is too slow
// for whole clusters.
func virtual(t *testing.T) {
	t.Helper()
	if race.Enabled {
		t.Skip("whole clusters on virtual time: the loopback tests run with the race detector")
	}
}

// quickFiles are the scenarios of the quick run: a cheap one for each main guarantee.
var quickFiles = []string{
	"all_or_none.txt", "clock_steps.txt", "conserve_patient.txt", "cut_heals.txt", "denied_key.txt",
	"exact_parallel.txt", "owner_dies.txt", "rolling_restart.txt", "says_source.txt", "sent_once.txt",
	"throttled_late.txt",
}

// TestFiles plays the scenarios in testdata.
func TestFiles(t *testing.T) {
	t.Parallel()
	virtual(t)
	paths, err := filepath.Glob("testdata/*.txt")
	if err != nil || len(paths) == 0 {
		t.Fatalf("no scenarios: %v", err)
	}
	if *file != "" {
		paths = []string{*file}
	}
	for _, path := range paths {
		t.Run(strings.TrimSuffix(filepath.Base(path), ".txt"), func(t *testing.T) {
			if !slices.Contains(quickFiles, filepath.Base(path)) {
				testkit.FullOnly(t)
			}
			t.Parallel()
			text, err := os.ReadFile(path)
			if err != nil {
				t.Fatal(err)
			}
			s, err := scenario.Parse(path, string(text))
			if err != nil {
				t.Fatal(err)
			}
			s.Run(t, scenario.RunOptions{Update: *update})
			if got := s.String(); *update && got != string(text) {
				if err := os.WriteFile(path, []byte(got), 0o600); err != nil {
					t.Fatal(err)
				}
			}
		})
	}
}
