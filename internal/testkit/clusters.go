package testkit

import (
	"flag"
	"os"
	"runtime/debug"

	"github.com/murmurate/murmurate/internal/base/race"
	"github.com/murmurate/murmurate/internal/base/safefile"
)

// clusterGCPercent trades memory for time. A cluster that forms allocates many times what it keeps.
const clusterGCPercent = 300

// TuneForClusters makes it cheaper to run many clusters on virtual time. Call it from TestMain.
//
// It collects garbage less often, unless GOGC is set. Unless GOTMPDIR is set, it also puts t.TempDir
// in memory, or turns syncs off where it cannot. Syncing a real disk takes no virtual time, and does
// not affect what a simulated crash leaves behind.
//
// It does nothing for benchmarks, which must measure real costs, or under the race detector, for
// which a slow disk gives more interleavings.
func TuneForClusters() {
	flag.Parse()
	benchmarking := flag.Lookup("test.bench").Value.String() != ""
	if benchmarking || race.Enabled {
		return
	}

	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(clusterGCPercent)
	}

	avoidDiskWaits(memoryDir())
}

// avoidDiskWaits takes a directory in memory, or "" if there is none.
func avoidDiskWaits(inMemory string) {
	switch {
	case os.Getenv("GOTMPDIR") != "":
		// The caller has chosen a disk, and gets its real behavior.
	case inMemory == "":
		safefile.SkipSyncsForTests(true)
	default:
		if err := os.Setenv("GOTMPDIR", inMemory); err != nil {
			panic(err)
		}
	}
}
