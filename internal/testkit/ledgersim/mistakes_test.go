package ledgersim

import (
	"testing"

	"github.com/murmurate/murmurate/internal/testkit"
)

func TestMistakes(t *testing.T) {
	t.Parallel()
	s, enough := play(t, Mistakes, testkit.Pick(t, 10, 300))
	if enough {
		s.wantCoverage(t,
			"old disk", "cloned disk", "missing volume", "missing volume of the last node", "partition on missing volumes",
			"stranger with a reset",
		)
	}
}
