package ownershipsim

import (
	"flag"
	"io"
	"os"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/internal/testkit"
)

var (
	firstSeed = flag.Uint64("seed", 1, "the first seed of TestRandom")
	seeds     = flag.Uint64("seeds", 400, "how many seeds TestRandom plays")
	long      = flag.Bool("long", false, "also run the tests of large clusters")
	traced    = flag.Bool("trace", false, "print every fault and message")
)

func tracer() io.Writer {
	if *traced {
		return os.Stdout
	}
	return nil
}

func TestRandom(t *testing.T) {
	t.Parallel()
	count := testkit.Pick(t, 20, *seeds)
	if testing.Short() {
		count = min(count, 20)
	}
	for seed := *firstSeed; seed < *firstSeed+count; seed++ {
		if err := Random(seed, tracer()).Err(); err != nil {
			t.Fatalf("replay with -seed %d -seeds 1 -args -trace: %v", seed, err)
		}
	}
}

func TestASeedIsOneRun(t *testing.T) {
	t.Parallel()
	digests := make(map[uint64]bool)
	count := testkit.Pick(t, 2, 12)
	for seed := range uint64(count) {
		var first, second strings.Builder
		a := Random(seed, &first)
		b := Random(seed, &second)
		untraced := Random(seed, nil)
		if a.digest != b.digest || a.digest != untraced.digest || first.String() != second.String() {
			t.Errorf("seed %d has different runs", seed)
		}
		digests[a.digest] = true
	}
	if len(digests) != count {
		t.Errorf("%d seeds have %d different runs", count, len(digests))
	}
}

// These seeds have found faults.
func TestSeedsThatFailed(t *testing.T) {
	t.Parallel()
	for _, seed := range []uint64{783, 1080, 4441, 25953, 35365, 54294} {
		if err := Random(seed, tracer()).Err(); err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
	}
}
