package ledgersim

import (
	"cmp"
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
	firstSeed   = flag.Uint64("seed", 1, "the first seed to play")
	seeds       = flag.Int("seeds", 0, "how many seeds to play, if not the test's usual number")
	maxFailures = flag.Int("failures", 1, "after how many failed seeds a test stops")
	traced      = flag.Bool("trace", false, "print every fault, call and record")
)

func TestMain(m *testing.M) {
	debug.SetGCPercent(800) // the heap is tiny, so the default would collect several times in each run
	m.Run()
}

// search plays a range of seeds on all cores.
type search struct {
	seeds int

	mu               sync.Mutex
	played, failures int
	counts           map[string]int
}

func (s *search) next() (seed uint64, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.played == s.seeds || s.failures >= *maxFailures {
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
		t.Errorf("replay with -seed %d -seeds 1 -args -trace: %v", seed, r.Err)
	}
	for what, n := range r.Counts {
		s.counts[what] += n
	}
}

// play plays the seeds. It reports whether they were enough to expect every kind of event.
func play(t *testing.T, run func(uint64, io.Writer) Report, usualSeeds int) (s *search, enough bool) {
	t.Helper()
	var tracer io.Writer
	if *traced {
		tracer = os.Stdout
	}
	s = &search{seeds: cmp.Or(*seeds, usualSeeds), counts: make(map[string]int)}
	var players sync.WaitGroup
	for range runtime.GOMAXPROCS(0) {
		players.Go(func() {
			for seed, ok := s.next(); ok; seed, ok = s.next() {
				s.add(t, seed, run(seed, tracer))
			}
		})
	}
	players.Wait()
	return s, s.played >= 200 && s.played == s.seeds
}

// wantCoverage requires that the runs have often met each of the events.
func (s *search) wantCoverage(t *testing.T, events ...string) {
	t.Helper()
	for _, what := range slices.Sorted(maps.Keys(s.counts)) {
		t.Logf("%9d %s", s.counts[what], what)
	}
	for _, what := range events {
		if s.counts[what] < s.played/20 {
			t.Errorf("%q occurred only %d times in %d runs", what, s.counts[what], s.played)
		}
	}
}

func TestRandom(t *testing.T) {
	t.Parallel()
	s, enough := play(t, Random, testkit.Pick(t, 20, 500))
	if !enough {
		return
	}
	s.wantCoverage(t,
		"stall", "split", "broken connection", "broken stream", "lost message of a driver", "slow stream", "crash", "crash of all nodes", "join", "departure", "eviction",
		"lost disk", "damaged disk", "failed write", "broken disk", "crash before a commit",
		"crash after a commit, before its result", "lost request or reply", "late request or reply", "handoff", "merge",
		"failed record", "retry of a call in doubt", "void", "recognized repeat", "denial", "reset", "settlement",
		"admitted check of several policies", "check of several policies that a crash has interrupted",
		"probe that found no charge", "settlement by an intent", "late repeat of a settlement",
		"admission by a share", "settlement by a share", "threshold event", "merge into a gap",
		"ordinary key with a replica", "ordinary key without a failover",
	)
	if exact := s.counts["key with one possible daily sum"]; exact < s.counts["key"]/2 {
		t.Errorf("only %d of %d keys had one possible sum", exact, s.counts["key"])
	}
}

func TestASeedIsOneRun(t *testing.T) {
	t.Parallel()
	wantOneRun(t, Random, testkit.Pick(t, 2, 30))
	wantOneRun(t, Invoices, testkit.Pick(t, 1, 5))
	wantOneRun(t, Mistakes, testkit.Pick(t, 1, 5))
	wantOneRun(t, Mixed, testkit.Pick(t, 1, 10))
	wantOneRun(t, Conserved, testkit.Pick(t, 2, 20))
}

func wantOneRun(t *testing.T, run func(uint64, io.Writer) Report, seeds int) {
	t.Helper()
	for seed := range uint64(seeds) {
		var first, second strings.Builder
		report := run(seed, &first)
		run(seed, &second)
		if first.String() != second.String() || !maps.Equal(report.Counts, run(seed, nil).Counts) {
			t.Errorf("seed %d has different runs", seed)
		}
	}
}
