package acceptance_test

import (
	"testing"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/internal/testkit/acceptance"
)

// These tests run the scenarios of internal/testkit/acceptance, as e2e/faults does on real processes.

func TestCrashLoop(t *testing.T) {
	testkit.FullOnly(t)
	slow(t)
	t.Parallel()
	var evictAfter time.Duration
	if *long {
		evictAfter = cluster.DefaultEvictAfter
	}
	acceptance.CrashLoop(t, onVirtualTime, 5, evictAfter)
}

func TestCrashLoop50Times(t *testing.T) {
	expensive(t)
	slow(t)
	t.Parallel()
	acceptance.CrashLoop(t, onVirtualTime, 50, cluster.DefaultEvictAfter)
}

func TestLoneNodeKeepsCounters(t *testing.T) { runQuick(t, acceptance.LoneNodeKeepsCounters) }
func TestQuotaOneOfTwoDead(t *testing.T)     { runQuick(t, acceptance.QuotaOneOfTwoDead) }
func TestMajorityKilled(t *testing.T)        { runFull(t, acceptance.MajorityKilled) }
func TestQuotaOneOfThreeDead(t *testing.T)   { runFull(t, acceptance.QuotaOneOfThreeDead) }
func TestRecoveredQuotasSurviveRestart(t *testing.T) {
	runFull(t, acceptance.RecoveredQuotasSurviveRestart)
}
func TestOldDisksUnderNewNames(t *testing.T)     { runFull(t, acceptance.OldDisksUnderNewNames) }
func TestLeaveAfterStall(t *testing.T)           { runFull(t, acceptance.LeaveAfterStall) }
func TestThrottledOwnerFirstLogins(t *testing.T) { runFull(t, acceptance.ThrottledOwnerFirstLogins) }
func TestThrottledOwnerSpentKeys(t *testing.T)   { runFull(t, acceptance.ThrottledOwnerSpentKeys) }
func TestWrongClockJoinsAndLeaves(t *testing.T)  { runFull(t, acceptance.WrongClockJoinsAndLeaves) }
func TestDeploysUnderNewNames(t *testing.T)      { runSlow(t, acceptance.DeploysUnderNewNames) }
func TestTwoOfSixDie(t *testing.T)               { runSlow(t, acceptance.TwoOfSixDie) }

func runQuick(t *testing.T, scenario func(*testing.T, acceptance.Runner)) {
	t.Parallel()
	scenario(t, onVirtualTime)
}

func runFull(t *testing.T, scenario func(*testing.T, acceptance.Runner)) {
	testkit.FullOnly(t)
	runQuick(t, scenario)
}

func runSlow(t *testing.T, scenario func(*testing.T, acceptance.Runner)) {
	slow(t)
	runFull(t, scenario)
}
