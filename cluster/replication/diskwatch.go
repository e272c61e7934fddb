package replication

import (
	"github.com/murmurate/murmurate/cluster/ledger"
	"github.com/murmurate/murmurate/cluster/ownership"
	"github.com/murmurate/murmurate/limiter"
)

// The disk is judged in rounds instead of by the clock, so a stall of the process counts as one round.
const (
	// The disk is broken once its bad rounds outnumber the good ones by roundsToBreak.
	roundsToBreak = 8
	// It works again after roundsToMend good rounds in a row. Each relapse doubles that number up to
	// maxRoundsToMend, because a nearly full disk can pass every test and still fail under load.
	roundsToMend    = 6
	maxRoundsToMend = 600
)

// diskJudge derives the state of a disk from a series of rounds.
type diskJudge struct {
	state ownership.DiskState
	// strikes rises with each bad round and falls with each good one.
	strikes int
	// good counts the good rounds in a row, and toMend is how many a broken disk needs.
	good, toMend int
}

// badRound records a round in which a write failed, or lasted for the whole round.
func (j *diskJudge) badRound() {
	j.good = 0
	if j.state == ownership.DiskBroken {
		return
	}
	j.state = ownership.DiskSuspect
	j.strikes++
	if j.strikes == roundsToBreak {
		j.state = ownership.DiskBroken
		j.strikes = 0
		j.toMend = min(max(2*j.toMend, roundsToMend), maxRoundsToMend)
	}
}

// goodRound records a round without a failed or stalled write.
func (j *diskJudge) goodRound() {
	j.good++
	if j.state == ownership.DiskBroken && j.good < j.toMend {
		return
	}
	j.state = ownership.DiskWorks
	j.strikes = max(j.strikes-1, 0)

	// After a long time without trouble, the next failure no longer counts as a relapse.
	if j.good > j.toMend+maxRoundsToMend {
		j.toMend = 0
	}
}

// watch tells the machine whether the disk works, until Close.
func (dk *disk) watch() {
	var judge diskJudge
	var lastCommits, lastSaves ledger.Writes
	for !dk.system.Wait(dk.ctx.Done(), dk.lastTickWithin(dk.scale.DiskRound)-dk.now()) {
		var commits ledger.Writes
		dk.o.Ledger.Step(func(m *ledger.Machine, _ limiter.Instant) { commits = m.Writes() })
		dk.mu.Lock()
		saves := dk.saves
		known := dk.health
		dk.mu.Unlock()

		if commits.TroubleSince(lastCommits) || saves.TroubleSince(lastSaves) {
			judge.badRound()
		} else {
			judge.goodRound()
		}
		lastCommits = commits
		lastSaves = saves
		if judge.state != known {
			dk.parent.update(func() { dk.setHealthLocked(judge.state) })
		}
		if judge.state == ownership.DiskBroken {
			dk.saveSoon() // a node that has stood down has no other writes to judge by
		}
	}
}

// setHealthLocked tells the machine if the state has changed, and logs when the disk breaks or
// recovers.
func (dk *disk) setHealthLocked(state ownership.DiskState) {
	switch {
	case state == dk.health:
		return
	case state == ownership.DiskBroken:
		dk.log.Error("the data directory cannot be written; this node gives up its keys if a majority of the members can take them")
	case dk.health == ownership.DiskBroken:
		dk.log.Info("the data directory can be written again; this node resumes its duties")
	}
	dk.health = state
	dk.parent.postLocked(state)
}

// stoodDownLocked reports whether this node is no voter because its disk is broken, and forwards
// all calls.
func (dk *disk) stoodDownLocked(r *routing) bool {
	return dk.health == ownership.DiskBroken && !r.IsVoter() && r.CutOffAt() == ownership.Never
}
