package ownership

import (
	"cmp"
	"slices"
)

// agreement is the instance of single-decree Paxos in which the voters of one
// epoch choose the next configuration.
//
// A new ballot does not cancel the second phase of an earlier one. Once a quorum has saved its acceptance, no
// lease is renewed until the proposer hears of that. If the acceptances were dropped for a new ballot,
// the leases would have to last for two more writes.
type agreement struct {
	vote Vote
	// acceptSerial is the serial number of the State with the first accepted value.
	acceptSerial uint64
	// heldPromise and heldAcceptance answer the latest Prepare and Accept. Each is nil once it has been sent.
	heldPromise, heldAcceptance *answer

	// applied says that this node has asked to be admitted in this epoch.
	applied bool
	// endorsed are the nodes that this one has named as candidates in this epoch, sorted. While
	// it is a voter, no other node can be admitted.
	endorsed []ID
	// changeNeeded caches whether the voters' heartbeats call for a change, while upToDate is set.
	changeNeeded, upToDate bool

	round     uint64 // the highest seen
	proposeAt Time   // when the first voter in turn starts a ballot; 0 while nothing needs to change
	// preparing is this node's ballot that collects promises, or nil.
	preparing *proposal
	// proposed are its latest ballots that collect acceptances.
	proposed []*proposal
}

// maxProposed bounds agreement.proposed in an epoch whose ballots keep failing.
const maxProposed = 16

// answer is a Promise or an Accepted that may not be sent yet.
type answer struct {
	to   Process
	body Body
	// serial is the serial number of the State that has the vote, or 0 if there is no write to wait for.
	serial uint64
}

// Vote is the state of a Paxos acceptor.
type Vote struct {
	Promised, Accepted Ballot
	Value              *Config // nil until one is accepted
}

// proposal is one phase of this node's ballot.
type proposal struct {
	ballot   Ballot
	answered []ID
	highest  Vote    // in the first phase, the promise with the highest accepted ballot
	value    *Config // in the second phase
}

func (b Ballot) before(o Ballot) bool {
	return cmp.Or(cmp.Compare(b.Round, o.Round), b.Proposer.compare(o.Proposer)) < 0
}

func (g *group) receivePaxos(from Process, body Body) {
	if !g.mayVote(g.self.Process) || !g.mayVote(from) {
		return
	}
	switch b := body.(type) {
	case Prepare:
		if g.promise(from, b.Ballot) {
			g.heldPromise = &answer{to: from, body: Promise{Vote: g.vote}, serial: g.save()}
		}
	case Accept:
		if g.promise(from, b.Ballot) {
			g.accept(from, b)
		}
	case Refusal:
		g.round = max(g.round, b.Round)
	case Promise:
		if p := g.preparing; p != nil && p.ballot == b.Vote.Promised {
			g.countPromise(p, from.ID, b.Vote)
		}
	case Accepted:
		isAnswered := func(p *proposal) bool { return p.ballot == b.Ballot }
		if i := slices.IndexFunc(g.proposed, isAnswered); i >= 0 {
			g.countAcceptance(g.proposed[i], from.ID)
		}
	}
}

// accept votes for a proposed configuration. sendAnswers confirms that later.
func (g *group) accept(from Process, a Accept) {
	first := g.vote.Value == nil
	g.vote.Accepted = a.Ballot
	g.vote.Value = a.Value
	g.revokeWatches(a.Value)

	serial := g.save()
	g.heldAcceptance = &answer{to: from, body: Accepted{Ballot: a.Ballot}, serial: serial}
	g.heldPromise = nil // its ballot has a quorum already, or has been outbid
	if first {
		// A later acceptance must not raise this, or the node would grant leases again during that write.
		g.acceptSerial = serial
	}
}

// promise raises the promised ballot to b, or refuses b and reports false.
func (g *group) promise(from Process, b Ballot) bool {
	if b.before(g.vote.Promised) {
		g.send(from, Refusal{Round: g.vote.Promised.Round})
		return false
	}
	g.vote.Promised = b
	g.round = max(g.round, b.Round)
	g.yield()
	g.pauseTransfers()
	return true
}

// yield gives the current ballot time to finish.
func (g *group) yield() { g.proposeAt = g.now + g.lease().ballot(g.round) + g.load.slack() }

// proposerTurn is how long this node lets other voters propose first, so that ballots rarely compete.
func (g *group) proposerTurn() Time {
	return g.turn(func(p *peer) bool { return g.mayVote(p.Process) && !g.suspected(p.ID) && !g.config.IsGuest(p.ID) })
}

// quorumAnswered reports whether a quorum has answered the current phase of p.
func (g *group) quorumAnswered(p *proposal) bool {
	return g.config.quorum(func(m *Member) bool { return slices.Contains(p.answered, m.ID) })
}

// countPromise records a promise, and proposes a configuration once a quorum has promised.
func (g *group) countPromise(p *proposal, from ID, v Vote) {
	if p.highest.Accepted.before(v.Accepted) {
		p.highest = v
	}
	p.answered = append(p.answered, from)
	if !g.quorumAnswered(p) {
		return
	}

	// A value that a voter has accepted may already have been chosen, so it must be proposed again.
	value := p.highest.Value
	if value == nil {
		value, _ = g.nextConfig()
	}
	g.preparing = nil
	g.proposed = append(g.proposed, &proposal{ballot: p.ballot, value: value})
	if len(g.proposed) > maxProposed {
		g.proposed = g.proposed[1:]
	}
	g.sendToVoters(Accept{Ballot: p.ballot, Value: value})
}

// countAcceptance records an acceptance, and starts the next epoch once a quorum has accepted.
// The other nodes get the configuration with this node's next message.
func (g *group) countAcceptance(p *proposal, from ID) {
	p.answered = append(p.answered, from)
	if g.quorumAnswered(p) {
		g.install(p.value)
	}
}

func (g *group) sendToVoters(b Body) {
	for i := range g.config.Members {
		if m := &g.config.Members[i]; m.votes() {
			g.send(Process{ID: m.ID}, b)
		}
	}
}

// advanceAgreement sends the answers that were held back, and starts a ballot, if either is due.
func (g *group) advanceAgreement() {
	g.sendAnswers()

	if !g.wantsBallot() {
		g.proposeAt = 0
		return
	}
	if g.proposeAt == 0 {
		g.proposeAt = g.now
		if slices.ContainsFunc(g.circle, g.suspected) {
			// Members that fail together are suspected up to a heartbeat apart. One that misses
			// this epoch would have a new grace period.
			g.proposeAt += g.lease().watchBeat()
		}
	}

	// A new ballot would replace the answer that waits for the disk, and need another write. With a
	// slow disk, no answer would then ever be sent.
	answerAwaitsDisk := g.awaitsDisk(g.heldPromise) || g.awaitsDisk(g.heldAcceptance)
	if g.passed(g.proposeAt+g.proposerTurn()) && !answerAwaitsDisk {
		g.startBallot()
	}
}

func (g *group) startBallot() {
	g.round = max(g.round, g.vote.Promised.Round) + 1
	ballot := Ballot{Round: g.round, Proposer: g.self.Process}
	g.preparing = &proposal{ballot: ballot}
	g.sendToVoters(Prepare{Ballot: ballot})

	g.yield()
	g.wakeAt(g.proposeAt)
}

// sendAnswers sends the held answers that need not wait any longer.
func (g *group) sendAnswers() {
	if a := g.heldAcceptance; a != nil && !g.awaitsDisk(a) && g.config.count(g.delaysAcceptance) == 0 {
		g.send(a.to, a.body)
		g.heldAcceptance = nil
	}
	if a := g.heldPromise; a != nil && !g.awaitsDisk(a) {
		g.send(a.to, a.body)
		g.heldPromise = nil
	}
}

// awaitsDisk reports whether the vote in a, which may be nil, has yet to be saved. A voter that
// answered first and then crashed could contradict its answer after the restart.
func (g *group) awaitsDisk(a *answer) bool { return a != nil && g.saved < a.serial }

// delaysAcceptance reports whether the accepted configuration removes m while m may still use a
// lease. If that configuration took effect now, m's partitions could have two owners.
func (g *group) delaysAcceptance(m *Member) bool {
	removed := m.votes() && g.vote.Value.removes(m.ID)
	if !removed {
		return false
	}
	cannotUseLease := g.hasResigned(m) || g.exited(m.ID) || g.fenced(m.ID)
	return !cannotUseLease && !g.passed(g.endOfGrant(m.ID))
}

// wantsBallot reports whether this node has a reason to end the epoch, and a quorum to do it with.
func (g *group) wantsBallot() bool {
	if !g.mayVote(g.self.Process) || !g.hasQuorum {
		return false
	}
	evictedHere := func(m *Member) bool { return g.absences[m.ID].evicted }
	if g.config.IsGuest(g.self.ID) && g.config.count(evictedHere) == 0 {
		return false // if a guest fell silent during its ballot, the owner's lease could lapse
	}
	if g.vote.Value != nil {
		return true // this node grants no lease until the epoch ends
	}

	if g.config.voters() > 1 && g.awaitsReconnects() {
		return false
	}

	// An eviction becomes due without any news in a heartbeat, so the cached result does not cover it.
	due := func(m *Member) bool { return g.evictable(m) || (!m.Replaced && g.overdue(m)) }
	if !g.upToDate || g.config.count(due) > 0 {
		_, g.changeNeeded = g.nextConfig()
		g.upToDate = true
	}
	return g.changeNeeded
}
