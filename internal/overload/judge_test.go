package overload

import (
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/timing"
	"github.com/murmurate/murmurate/limiter"
)

var (
	idle       = Load{}
	busy       = Load{Delay: MinDelay}
	busyPeer   = Load{PeerDelay: MinDelay}
	flooded    = Load{Queue: ForCPU}
	fullWindow = Load{Queue: ForOwners}
)

func TestJudge(t *testing.T) {
	t.Parallel()
	// The actions before the deadline, in overtime, and when the time is up.
	type actions [3]Action
	var (
		neverShares      = actions{Wait, Wait, Refuse}
		sharesInTheEnd   = actions{Wait, Wait, FallBack}
		sharesAtDeadline = actions{Wait, FallBack, FallBack}
		failsAtDeadline  = actions{Wait, Refuse, Refuse}
		sharesAtOnce     = actions{FallBack, FallBack, FallBack}
		failsAtOnce      = actions{Refuse, Refuse, Refuse}
	)
	for name, row := range map[string]struct {
		load     Load
		owner    Owner
		priority Priority
		want     actions
		cause    limiter.Cause
	}{
		"a slow network":               {idle, Live, Exact, neverShares, limiter.CauseOwnerSlow},
		"a busy application":           {busy, Live, Exact, neverShares, limiter.CauseOverloaded},
		"a busy owner":                 {busyPeer, Live, Exact, neverShares, limiter.CauseOwnerSlow},
		"a flood":                      {flooded, Live, Exact, neverShares, limiter.CauseOverloaded},
		"too many calls for the owner": {fullWindow, Live, Exact, neverShares, limiter.CauseOwnerSlow},

		"a takeover among idle nodes":    {idle, Expected, Exact, sharesAtDeadline, limiter.CauseOwnerUnreachable},
		"a takeover that fills a window": {fullWindow, Expected, Exact, sharesAtDeadline, limiter.CauseOwnerUnreachable},
		"a takeover in a flood":          {flooded, Expected, Exact, sharesAtDeadline, limiter.CauseOwnerUnreachable},
		"a takeover at a busy node":      {busy, Expected, Exact, sharesInTheEnd, limiter.CauseOwnerUnreachable},
		"a takeover by a busy node":      {busyPeer, Expected, Exact, sharesInTheEnd, limiter.CauseOwnerUnreachable},

		"a split":                 {idle, Gone, Exact, sharesAtOnce, limiter.CauseOwnerUnreachable},
		"a split of busy nodes":   {busy, Gone, Exact, sharesAtOnce, limiter.CauseOwnerUnreachable},
		"a split during a flood":  {flooded, Gone, Exact, sharesAtOnce, limiter.CauseOwnerUnreachable},
		"a failed disk":           {idle, Declined, Exact, sharesAtOnce, limiter.CauseNotStored},
		"a busy standby":          {busyPeer, Declined, Exact, failsAtOnce, limiter.CauseNotStored},
		"a flood fills the disk":  {fullWindow, Declined, Prompt, failsAtOnce, limiter.CauseNotStored},
		"a quota prefers a share": {busy, Declined, Prompt, sharesAtOnce, limiter.CauseNotStored},

		"a gateway and a slow network": {idle, Live, Prompt, sharesAtDeadline, limiter.CauseOwnerSlow},
		"a gateway and a busy node":    {busy, Live, Prompt, sharesAtDeadline, limiter.CauseOverloaded},
		"a gateway and a flood":        {flooded, Live, Prompt, failsAtDeadline, limiter.CauseOverloaded},
		"a gateway and a full window":  {fullWindow, Live, Prompt, failsAtDeadline, limiter.CauseOwnerSlow},
		"a gateway and a takeover":     {flooded, Expected, Prompt, sharesAtDeadline, limiter.CauseOwnerUnreachable},
		"a soft quota and a flood":     {flooded, Live, Available, sharesAtDeadline, limiter.CauseOverloaded},
		"a soft quota and a slow disk": {flooded, Declined, Available, sharesAtOnce, limiter.CauseNotStored},
	} {
		for stage, want := range row.want {
			got, cause := Judge(row.load, Check{Owner: row.owner, Stage: Stage(stage), Priority: row.priority})
			if got != want || cause != row.cause {
				t.Errorf("%s, stage %d: got action %d because of %v, want %d because of %v", name, stage, got, cause, want, row.cause)
			}
		}
	}
}

// Every kind is judged like the ordinary check of TestJudge, with two exceptions: a call without overtime is
// out of time at its deadline, and idle nodes refuse no lookup of a ban.
func TestKindsChangeOnlyWaitsAndLookups(t *testing.T) {
	t.Parallel()
	overtimes := map[Kind]time.Duration{Ordinary: timing.Overtime, BanLookup: timing.Overtime, Durable: timing.DurableOvertime}
	for _, c := range allChecks() {
		var overtime time.Duration
		if c.Priority == Exact {
			overtime = overtimes[c.Kind]
		}
		if got := c.Overtime(); got != overtime {
			t.Errorf("%+v: got an overtime of %v, want %v", c, got, overtime)
		}

		ordinary := c
		ordinary.Kind = Ordinary
		if c.Stage == InOvertime && overtime == 0 {
			ordinary.Stage = OutOfTime
		}
		for _, l := range allLoads() {
			want, wantCause := Judge(l, ordinary)
			if c.Kind == BanLookup && want == Refuse && l.Idle() {
				want = FallBack
			}
			if got, cause := Judge(l, c); got != want || cause != wantCause {
				t.Errorf("%+v under %+v: got action %d because of %v, want %d because of %v", c, l, got, cause, want, wantCause)
			}
		}
	}
}

func allChecks() (checks []Check) {
	for owner := range Declined + 1 {
		for stage := range OutOfTime + 1 {
			for priority := range Available + 1 {
				for kind := range Background + 1 {
					checks = append(checks, Check{Owner: owner, Stage: stage, Priority: priority, Kind: kind})
				}
			}
		}
	}
	return checks
}

func allLoads() (loads []Load) {
	delays := []time.Duration{0, MinDelay, MaxDelay}
	for _, delay := range delays {
		for _, peerDelay := range delays {
			for queue := range ForCPU + 1 {
				loads = append(loads, Load{Delay: delay, PeerDelay: peerDelay, Queue: queue})
			}
		}
	}
	return loads
}
