package decide

import (
	"strings"
	"testing"
	"time"
)

func TestLateOwners(t *testing.T) {
	t.Parallel()
	const ms = time.Millisecond
	// Each letter is an answer of n2: L is late, t is timely.
	for name, row := range map[string]struct {
		answers string
		every   time.Duration
		slow    bool
	}{
		"one late answer":       {"L", time.Second, false},
		"two":                   {"LL", 5 * time.Second, false},
		"three within a second": {"LLL", 499 * ms, false},
		"three over a second":   {"LLL", 500 * ms, true},
		"a crash under load":    {strings.Repeat("L", 300), ms, false},
		"every other":           {strings.Repeat("Lt", 100), 100 * ms, false},
		"bursts":                {strings.Repeat("LLLLLttttt", 100), 10 * ms, false},
		"most":                  {strings.Repeat("LLLt", 100), 10 * ms, true},
		"far apart":             {"LLLL", 30 * time.Second, false},
		"recovering":            {strings.Repeat("L", 100) + strings.Repeat("t", 15), 100 * ms, true},
		"recovered":             {strings.Repeat("L", 100) + strings.Repeat("t", 16), 100 * ms, false},
		"one after recovery":    {"LLLtttL", time.Second, false},
	} {
		var l lateOwners
		now := time.Unix(0, 0)
		for _, answer := range row.answers {
			now = now.Add(row.every)
			if answer == 'L' {
				l.late("n2", now)
			} else {
				l.timely("n2", now)
			}
			l.timely("n3", now)
		}
		if got := l.slow(now); (strings.Join(got, ",") == "n2") != row.slow {
			t.Errorf("%s: slow owners are %v, want n2: %t", name, got, row.slow)
		}
		now = now.Add(lateMemory)
		if got := l.slow(now); got != nil {
			t.Errorf("%s: %v are still slow after a quiet time", name, got)
		}
		l.timely("n3", now)
		if l.byID.Load() != nil {
			t.Errorf("%s: checks have not returned to the fast path", name)
		}
	}
}
