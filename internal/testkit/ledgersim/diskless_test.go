package ledgersim

import (
	"testing"

	"github.com/murmurate/murmurate/internal/testkit"
)

func TestMixed(t *testing.T) {
	t.Parallel()
	s, enough := play(t, Mixed, testkit.Pick(t, 10, 200))
	if enough {
		s.wantCoverage(t, "yield", "end of a voter without a disk", "call at an owner without a disk", "handoff", "crash", "split")
	}
}
