package ownership

import (
	"cmp"
	"slices"
)

// agreement is the instance of single-decree Paxos in which the voters of one
// epoch choose the next configuration.
type agreement struct {
	vote Vote
	// acceptSerial is the serial number of the State with the first accepted value.
	acceptSerial uint64
	// reply is the answer to the latest request, until it may be sent.
	reply   Body
	replyTo Process

	// applied says that this node has asked to be admitted in this epoch.
	applied bool
	// endorsed are the nodes that this one has named as candidates in this epoch, sorted. While
	// it is a voter, no other node can be admitted.
	endorsed []ID
	// changeNeeded caches whether the voters' heartbeats call for a change, while upToDate is set.
	changeNeeded, upToDate bool

	round     uint64 // the highest seen
	proposeAt Time   // when the first voter in turn starts a ballot; 0 while nothing needs to change
	proposal  *proposal
}

// Vote is the state of a Paxos acceptor.
type Vote struct {
	Promised, Accepted Ballot
	Value              *Config // nil until one is accepted
}

// proposal is this node's ballot. It collects promises until value is set, and
// acceptances from then on.
type proposal struct {
	ballot   Ballot
	answered []ID
	highest  Vote // the promise with the highest accepted ballot
	value    *Config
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
			g.reply = Promise{g.vote}
			g.save()
		}
	case Accept:
		if g.promise(from, b.Ballot) {
			first := g.vote.Value == nil
			g.vote.Accepted = b.Ballot
			g.vote.Value = b.Value
			g.reply = Accepted{b.Ballot}
			g.revokeWatches(b.Value)
			if serial := g.save(); first {
				g.acceptSerial = serial
			}
		}
	case Refusal:
		g.round = max(g.round, b.Round)
	case Promise:
		if p := g.proposal; p != nil && p.value == nil && p.ballot == b.Vote.Promised {
			g.countPromise(p, from.ID, b.Vote)
		}
	case Accepted:
		if p := g.proposal; p != nil && p.value != nil && p.ballot == b.Ballot && g.countAnswer(p, from.ID) {
			g.install(p.value)
		}
	}
}

// promise raises the promised ballot to b, or refuses b and reports false.
func (g *group) promise(from Process, b Ballot) bool {
	if b.before(g.vote.Promised) {
		g.send(from, Refusal{g.vote.Promised.Round})
		return false
	}
	g.vote.Promised = b
	g.replyTo = from
	g.round = max(g.round, b.Round)
	g.yield()
	g.pauseTransfers()
	return true
}

// yield gives the current ballot time to finish.
func (g *group) yield() { g.proposeAt = g.now + g.lease().ballot(g.round) }

func (g *group) proposerTurn() Time {
	return g.turn(func(p *peer) bool { return g.mayVote(p.Process) && !g.suspected(p.ID) })
}

func (g *group) countAnswer(p *proposal, from ID) (quorum bool) {
	p.answered = append(p.answered, from)
	return g.config.quorum(func(m *Member) bool { return slices.Contains(p.answered, m.ID) })
}

func (g *group) countPromise(p *proposal, from ID, v Vote) {
	if p.highest.Accepted.before(v.Accepted) {
		p.highest = v
	}
	if !g.countAnswer(p, from) {
		return
	}
	p.value = p.highest.Value
	p.answered = nil
	if p.value == nil {
		p.value, _ = g.nextConfig()
	}
	g.sendToVoters(Accept{p.ballot, p.value})
}

func (g *group) sendToVoters(b Body) {
	for i := range g.config.Members {
		if m := &g.config.Members[i]; m.votes() {
			g.send(Process{ID: m.ID}, b)
		}
	}
}

func (g *group) advanceAgreement() {
	if g.reply != nil && g.mayReply() {
		g.send(g.replyTo, g.reply)
		g.reply = nil
	}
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
	if g.passed(g.proposeAt+g.proposerTurn()) && (g.reply == nil || g.scope != Primary || g.saved == g.written) {
		g.round = max(g.round, g.vote.Promised.Round) + 1
		g.proposal = &proposal{ballot: Ballot{g.round, g.self.Process}}
		g.sendToVoters(Prepare{g.proposal.ballot})
		g.yield()
		g.passed(g.proposeAt)
	}
}

// mayReply holds an answer back until it is on disk, and an acceptance until this
// node's grants to the voters that it removes have expired or cannot be used.
func (g *group) mayReply() bool {
	if g.scope == Primary && g.saved < g.written {
		return false
	}
	_, accepts := g.reply.(Accepted)
	return !accepts || g.config.count(func(m *Member) bool {
		removed := m.votes() && g.vote.Value.removes(m.ID)
		if removed && (g.hasResigned(m) || g.exited(m.ID) || g.fenced(m.ID)) {
			return false
		}
		return removed && !g.passed(g.endOfGrant(m.ID))
	}) == 0
}

func (g *group) wantsBallot() bool {
	if !g.mayVote(g.self.Process) || !g.hasQuorum {
		return false
	}
	if g.vote.Value != nil {
		return true // this node grants no lease until the epoch ends
	}
	if g.config.voters() > 1 && !g.passed(g.quorumChanged+g.lease().reconnect()) {
		return false
	}
	if !g.upToDate || g.config.count(g.overdue) > 0 {
		_, g.changeNeeded = g.nextConfig()
		g.upToDate = true
	}
	return g.changeNeeded
}
