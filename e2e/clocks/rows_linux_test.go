package clocks

import (
	"testing"

	"github.com/murmurate/murmurate/e2e/internal/harness"
)

// TestLongClocks has the rows that "e2e/long/run help clocks" describes.
func TestLongClocks(t *testing.T) {
	harness.Long(t)
	selected := harness.NewRows(t)
	for _, row := range []struct {
		name string
		play func(*site)
	}{
		{"overrides-damaged-disk", damagedDisk},
		{"overrides-stranger", strangerJoins},
		{"overrides-year-ahead", overrideFromAYearAhead},
		{"overrides-old-volume", oldVolumesReturn("n3")},
		{"overrides-two-old-volumes", oldVolumesReturn("n3", "n4")},
		{"overrides-set-apart", overrideSetApart},
		{"overrides-stopped-month", stoppedForAMonth},

		{"secret-ten-years-ahead", startsWithWrongClock((*site).setTenYearsAhead)},
		{"secret-1970", startsWithWrongClock((*site).setTo1970)},
		{"secret-jump-in-deploy", clocksJumpInDeploy},
		{"secret-suspended", suspendedForDays},

		{"time-first-suspended", oneOfTwoSuspended("n1", "n2")},
		{"time-second-suspended", oneOfTwoSuspended("n2", "n1")},
		{"time-1970-two-meet-three", clustersMeet(2, 3)},
		{"time-1970-one-meets-one", clustersMeet(1, 1)},
		{"time-sleep", loneNodeSleeps},
		{"time-unreported-sleep", loneNodeIsSuspended},
		{"time-jump-alone", clocksJump(1)},
		{"time-jump-in-cluster", clocksJump(3)},
	} {
		selected.Run(row.name, func(t *testing.T) {
			t.Parallel()
			row.play(newSite(t))
		})
	}
}
