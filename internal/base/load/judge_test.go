package load

import "testing"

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
		cause    Cause
	}{
		"a slow network":               {idle, Live, Exact, neverShares, OwnerSlow},
		"a busy application":           {busy, Live, Exact, neverShares, Overloaded},
		"a busy owner":                 {busyPeer, Live, Exact, neverShares, OwnerSlow},
		"a flood":                      {flooded, Live, Exact, neverShares, Overloaded},
		"too many calls for the owner": {fullWindow, Live, Exact, neverShares, OwnerSlow},

		"a takeover among idle nodes":    {idle, Expected, Exact, sharesAtDeadline, OwnerUnreachable},
		"a takeover that fills a window": {fullWindow, Expected, Exact, sharesAtDeadline, OwnerUnreachable},
		"a takeover in a flood":          {flooded, Expected, Exact, sharesAtDeadline, OwnerUnreachable},
		"a takeover at a busy node":      {busy, Expected, Exact, sharesInTheEnd, OwnerUnreachable},
		"a takeover by a busy node":      {busyPeer, Expected, Exact, sharesInTheEnd, OwnerUnreachable},

		"a split":                 {idle, Gone, Exact, sharesAtOnce, OwnerUnreachable},
		"a split of busy nodes":   {busy, Gone, Exact, sharesAtOnce, OwnerUnreachable},
		"a split during a flood":  {flooded, Gone, Exact, sharesAtOnce, OwnerUnreachable},
		"a failed disk":           {idle, Declined, Exact, sharesAtOnce, NotStored},
		"a busy standby":          {busyPeer, Declined, Exact, failsAtOnce, NotStored},
		"a flood fills the disk":  {fullWindow, Declined, Prompt, failsAtOnce, NotStored},
		"a quota prefers a share": {busy, Declined, Prompt, sharesAtOnce, NotStored},

		"a gateway and a slow network": {idle, Live, Prompt, sharesAtDeadline, OwnerSlow},
		"a gateway and a busy node":    {busy, Live, Prompt, sharesAtDeadline, Overloaded},
		"a gateway and a flood":        {flooded, Live, Prompt, failsAtDeadline, Overloaded},
		"a gateway and a full window":  {fullWindow, Live, Prompt, failsAtDeadline, OwnerSlow},
		"a gateway and a takeover":     {flooded, Expected, Prompt, sharesAtDeadline, OwnerUnreachable},
		"a soft quota and a flood":     {flooded, Live, Available, sharesAtDeadline, Overloaded},
		"a soft quota and a slow disk": {flooded, Declined, Available, sharesAtOnce, NotStored},
	} {
		for stage, want := range row.want {
			got, cause := Judge(row.load, Check{Owner: row.owner, Stage: Stage(stage), Priority: row.priority})
			if got != want || cause != row.cause {
				t.Errorf("%s, stage %d: got action %d because of %v, want %d because of %v", name, stage, got, cause, want, row.cause)
			}
		}
	}
}
