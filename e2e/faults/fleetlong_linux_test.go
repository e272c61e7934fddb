package faults

import (
	"flag"
	"testing"

	"github.com/murmurate/murmurate/e2e/internal/harness"
)

var (
	fleetCommit = flag.String("fleet-commit", "", "build the service of TestLongFleet against this commit")
	fleetSize   = flag.Int("fleet-size", 40, "how many instances start together in TestLongFleet")
	fleetKeep   = flag.Bool("fleet-keep", false, "keep the logs of the rows of TestLongFleet that pass")
)

// TestLongFleet checks what the callers of a service with an embedded node see while its
// instances come and go. See the job fleet in e2e/long/jobs.
func TestLongFleet(t *testing.T) {
	harness.Long(t)
	if *fleetSize <= smallFleet || *fleetSize > 100 {
		t.Fatalf("set -fleet-size to a number from %d to 100", smallFleet+1)
	}
	binary := harness.BuildService(t, "fleetservice", *fleetCommit)
	rows := []struct {
		name  string
		hosts int
		play  func(*podFleet)
	}{
		{"rollout", 26, rowRollout},
		{"rollout-fast", 24, rowFastRollout},
		{"rollout-quarters", 24, rowRolloutByQuarters},
		{"silent-one", 16, rowOneSilent},
		{"burst", 11, rowBurstAfterKill},
		{"silent-majority", 14, rowMajoritySilent},
		{"shrink", 8, rowShrink},
		{"blue-green", 8, rowBlueGreen},
		{"crash-loop", 10, rowCrashLoop},
		{"saturated", 6, rowSaturated},
		{"staging", 5, rowStaging},
		{"filtered", 4, rowFiltered("tcp dport 7382 drop", "tcp sport 7382 drop")},
		{"filtered-inbound", 4, rowFiltered("tcp dport 7382 drop")},
		{"owners-killed", 27, rowOwnersKilled},
		{"owners-stall", 63, rowOwnersStall},
		{"tight-owners-stall", 63, rowTightOwnersStall},
		{"start-together", smallFleet + *fleetSize + 2, rowStartTogether},
		{"clients-together", 100, rowClientsTogether},
		{"client-joins", 250, rowClientJoins},
		{"upgrade", 24, rowUpgrade},
		{"reject-reset", 5, rowRejected("tcp reset")},
		{"reject-icmp", 5, rowRejected("icmp type port-unreachable")},
		{"idle-3", 3, rowIdle(3, 0)},
		{"idle-10", 10, rowIdle(10, 0)},
		{"idle-12", 12, rowIdle(12, 0)},
		{"idle-40", 40, rowIdle(40, 0)},
		{"idle-clients-9", 12, rowIdle(3, 9)},
		{"idle-clients-37", 40, rowIdle(3, 37)},
		{"idle-clients-97", 100, rowIdle(3, 97)},
	}
	selected := harness.NewRows(t)
	for _, row := range rows {
		selected.Run(row.name, func(t *testing.T) { row.play(newPodFleet(t, binary, row.hosts)) })
	}
}
