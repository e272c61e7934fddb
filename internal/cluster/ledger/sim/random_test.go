package sim

import (
	"flag"
	"io"
	"maps"
	"os"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/murmurate/murmurate/internal/testkit"
)

var (
	firstSeed   = flag.Uint64("seed", 1, "the first seed of TestRandom")
	seeds       = flag.Int("seeds", testkit.Pick(20, 500), "how many seeds TestRandom plays")
	maxFailures = flag.Int("failures", 1, "after how many failed seeds TestRandom stops")
	traced      = flag.Bool("trace", false, "print every fault, call and record")
)

func TestMain(m *testing.M) {
	debug.SetGCPercent(800) // the heap is tiny, so the default would collect several times in each run
	m.Run()
}

// search plays a range of seeds on all cores.
type search struct {
	mu               sync.Mutex
	played, failures int
	counts           map[string]int
}

func (s *search) next() (seed uint64, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.played == *seeds || s.failures >= *maxFailures {
		return 0, false
	}
	s.played++
	return *firstSeed + uint64(s.played-1), true
}

func (s *search) add(t *testing.T, seed uint64, r Report) {
	t.Helper()
	s.mu.Lock()
	defer s.mu.Unlock()
	if r.Err != nil {
		s.failures++
		t.Errorf("replay with -seed %d -seeds 1 -trace: %v", seed, r.Err)
	}
	for what, n := range r.Counts {
		s.counts[what] += n
	}
}

func TestRandom(t *testing.T) {
	t.Parallel()
	var tracer io.Writer
	if *traced {
		tracer = os.Stdout
	}
	s := &search{counts: make(map[string]int)}
	var players sync.WaitGroup
	for range runtime.GOMAXPROCS(0) {
		players.Go(func() {
			for seed, ok := s.next(); ok; seed, ok = s.next() {
				s.add(t, seed, Random(seed, tracer))
			}
		})
	}
	players.Wait()
	if s.played >= 300 && s.played == *seeds {
		s.wantCoverage(t)
	}
}

// wantCoverage requires that the runs have met every fault and kind of call, and have left little in doubt.
func (s *search) wantCoverage(t *testing.T) {
	t.Helper()
	for _, what := range slices.Sorted(maps.Keys(s.counts)) {
		t.Logf("%9d %s", s.counts[what], what)
	}
	for _, what := range []string{
		"stall", "split", "broken stream", "slow stream", "crash", "crash of all nodes", "join", "departure", "eviction",
		"lost disk", "damaged disk", "failed write", "round with a broken disk", "crash before a commit",
		"crash after a commit, before its result", "lost request or reply", "late request or reply", "handoff", "merge",
		"failed record", "retry of a call in doubt", "void", "recognized repeat", "denial", "reset", "settlement",
		"admitted check of several policies", "check of several policies that a crash has interrupted",
		"probe that found no charge", "settlement by an intent", "late repeat of a settlement",
		"admission by a share", "settlement by a share", "threshold event", "merge into a gap",
	} {
		if s.counts[what] < s.played/20 {
			t.Errorf("%q occurred only %d times in %d runs", what, s.counts[what], s.played)
		}
	}
	if exact := s.counts["key with one possible daily sum"]; exact < s.counts["key"]/2 {
		t.Errorf("only %d of %d keys had one possible sum", exact, s.counts["key"])
	}
}

func TestASeedIsOneRun(t *testing.T) {
	t.Parallel()
	for seed := range uint64(testkit.Pick(2, 30)) {
		var first, second strings.Builder
		report := Random(seed, &first)
		Random(seed, &second)
		if first.String() != second.String() || !maps.Equal(report.Counts, Random(seed, nil).Counts) {
			t.Errorf("seed %d has different runs", seed)
		}
	}
}

// In these runs a standby is cut off and misses the removal of a third member. The owner writes records
// that wait for it, and then damages its disk. The standby's book must win whole.
func TestStandbyThatMissedARemovalOverrulesADamagedBook(t *testing.T) {
	t.Parallel()
	for _, seed := range []uint64{16520, 33123} {
		if err := Random(seed, nil).Err; err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
	}
}
