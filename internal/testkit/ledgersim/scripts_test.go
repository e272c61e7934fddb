package ledgersim

import (
	"io"
	"testing"

	"github.com/murmurate/murmurate/internal/testkit"
)

func TestScripts(t *testing.T) {
	t.Parallel()
	for name, script := range map[string]func(uint64, io.Writer) Report{
		"SlowBooks": SlowBooks, "LateRecords": LateRecords, "LateChanges": LateChanges,
		"RestartInDebt": RestartInDebt, "ResignInDebt": ResignInDebt, "LostHandoff": LostHandoff,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s, _ := play(t, script, testkit.Pick(t, 3, 20))
			if ended := s.counts["end of a script"]; ended < s.played {
				t.Errorf("the faults took effect in only %d of %d runs", ended, s.played)
			}
		})
	}
}
