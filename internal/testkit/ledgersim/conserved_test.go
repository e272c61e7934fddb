package ledgersim

import (
	"testing"

	"github.com/murmurate/murmurate/internal/testkit"
)

func TestConserved(t *testing.T) {
	t.Parallel()
	s, enough := play(t, Conserved, testkit.Pick(t, 20, 500))
	if spent := s.counts["admission from escrow"]; s.played >= 20 && spent < s.played {
		t.Errorf("escrow was spent only %d times in %d runs", spent, s.played)
	}
	if !enough {
		return
	}
	s.wantCoverage(t,
		"conserved admission by an owner", "unconfirmed charge", "report of spent escrow", "restart with spent escrow",
		"conserved key that was used up", "split", "stall", "crash", "departure", "eviction", "handoff", "merge into a gap",
	)
	judged := s.counts["conserved key"]
	if excused := s.counts["conserved key that lost its copies"]; excused > judged/3 {
		t.Errorf("%d keys were excused, and only %d judged", excused, judged)
	}
}
