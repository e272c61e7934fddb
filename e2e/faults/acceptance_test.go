package faults

import (
	"testing"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/internal/testkit/acceptance"
)

// These tests run the scenarios of internal/testkit/acceptance, as integration/acceptance does on
// virtual time.

func TestAcceptanceCrashLoop(t *testing.T) {
	harness.Long(t)
	acceptance.CrashLoop(t, onProcesses, 5, 0) // only virtual time waits the minutes of evict_after
}

func TestAcceptanceLoneNodeKeepsCounters(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	acceptance.LoneNodeKeepsCounters(t, onProcesses)
}

func TestAcceptanceDeploysUnderNewNames(t *testing.T) { runLong(t, acceptance.DeploysUnderNewNames) }
func TestAcceptanceMajorityKilled(t *testing.T)       { runLong(t, acceptance.MajorityKilled) }
func TestAcceptanceTwoOfSixDie(t *testing.T)          { runLong(t, acceptance.TwoOfSixDie) }
func TestAcceptanceQuotaOneOfThreeDead(t *testing.T)  { runLong(t, acceptance.QuotaOneOfThreeDead) }
func TestAcceptanceQuotaOneOfTwoDead(t *testing.T)    { runLong(t, acceptance.QuotaOneOfTwoDead) }
func TestAcceptanceRecoveredQuotasSurviveRestart(t *testing.T) {
	runLong(t, acceptance.RecoveredQuotasSurviveRestart)
}
func TestAcceptanceOldDisksUnderNewNames(t *testing.T) { runLong(t, acceptance.OldDisksUnderNewNames) }
func TestAcceptanceLeaveAfterStall(t *testing.T)       { runLong(t, acceptance.LeaveAfterStall) }
func TestAcceptanceThrottledOwnerFirstLogins(t *testing.T) {
	runLong(t, acceptance.ThrottledOwnerFirstLogins)
}
func TestAcceptanceThrottledOwnerSpentKeys(t *testing.T) {
	runLong(t, acceptance.ThrottledOwnerSpentKeys)
}
func TestAcceptanceWrongClockJoinsAndLeaves(t *testing.T) {
	runLong(t, acceptance.WrongClockJoinsAndLeaves)
}

func runLong(t *testing.T, scenario func(*testing.T, acceptance.Runner)) {
	harness.Long(t)
	scenario(t, onProcesses)
}
