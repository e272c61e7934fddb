package ownership

import (
	"fmt"
	"slices"
	"time"
)

// group is a node's state in one scope.
//
// Invariants, between steps:
//   - peers is sorted by ID, without duplicates.
//   - Only a voter that has not resigned has a lease.
//   - A proposal belongs to this process, and its round is at most the highest seen.
//   - An acceptance that waits to be sent is that of the value that was accepted last.
//   - The partitions are recovered only after they have been placed.
//   - The node watches watchersEach neighbors, or none.
type group struct {
	*Machine
	scope Scope

	config *Config // never nil; without members until a cluster is known
	// configSerial is the serial number of the first State with config, or 0.
	configSerial uint64
	// absences has an entry for each down member.
	absences map[ID]absence
	// doubtEnd is until when gaps wait for the down members because a voter's disk may be old, or 0.
	doubtEnd Time
	// saidDrained is set once this node has told the voters in this epoch that it has nothing left.
	saidDrained bool
	detector
	leases
	watching
	agreement
	holdings
}

func newGroup(m *Machine, scope Scope, partitions int) *group {
	g := &group{Machine: m, scope: scope, config: &Config{Lease: minLease}, absences: make(map[ID]absence)}
	g.partitions = make([]partition, partitions)
	g.routes = newRouteCache(partitions)
	g.meet(m.members.Live)
	return g
}

// restore resumes from a data directory. The node keeps its vote, but takes no
// other part until a configuration lists its new instance.
func (g *group) restore(d *Disk, strays []Stray) error {
	g.abandoned = d.State.Abandoned
	switch c := d.State.Config; {
	case c == nil:
		// The node has never been in a cluster.
	case d.State.Departed:
		// The node had left, so it starts as a newcomer. If it finds no cluster, it
		// must still wait for the counters that it left with the others.
		g.abandon(c.Version)
		g.remaining = c.identities(0)
	default:
		g.config = c
		g.vote = d.State.Vote
		g.holdoffEnd = g.now + c.Holdoff // the grants of the last run are forgotten, but may be in use
		g.quorumChanged = g.now
		g.noteDown()
	}

	for _, c := range d.Copies {
		if !g.valid(c.Partition) {
			return fmt.Errorf("partition %d does not exist", c.Partition)
		}

		// Only durable counters survive a restart, so another node may have a better copy.
		// Recovery decides who owns the partition.
		c.Role = Replica
		c.Gap = max(c.Gap, MemoryLost)
		c.GapEpoch = 0
		p := &g.partitions[c.Partition]
		p.Copy = c

		// The owners waited for this copy up to the saved epoch, unless the node was down in between.
		if g.config.Member(g.self.ID).votes() && c.Span == g.span() {
			p.coverage.extend(c.Gap, g.config.Epoch)
		}
	}

	for _, s := range strays {
		if !g.valid(s.Partition) {
			return fmt.Errorf("partition %d does not exist", s.Partition)
		}
		g.partitions[s.Partition].stray = &s
	}
	return nil
}

// lease returns the lease duration of this epoch, from which the short intervals are derived.
func (g *group) lease() lease {
	if g.config.Epoch == 0 && g.crowded() {
		return lease(largeClusterLease)
	}
	return lease(g.config.Lease)
}

// crowded reports whether so many nodes are joining that they need the slow heartbeats of a large
// cluster already. Otherwise the heartbeats would use the processor time that the joins need.
func (g *group) crowded() bool {
	expected := len(g.peers) + g.members.Unidentified
	if g.config.Epoch == 0 {
		return expected > smallCluster
	}
	for _, p := range g.peers {
		// Gossip lists the dead for a while.
		gone := g.exited(p.ID) || (p.heard > 0 && !g.heardLately(p))
		if gone {
			expected--
		}
	}
	return expected > smallCluster+smallCluster/2
}

// joined reports whether the configuration lists this very process as a voter.
func (g *group) joined() bool { return g.config.voter(g.self.Process) != nil && !g.abstains() }

// mayVote reports whether p casts the vote of its ID. In the primary group any
// run of a voter does, because a member that keeps its ID has its vote on disk.
func (g *group) mayVote(p Process) bool {
	m := g.config.Member(p.ID)
	if !m.votes() {
		return false
	}
	if g.scope != Primary && m.Instance != p.Instance {
		return false
	}
	return p.ID != g.self.ID || !g.abstains()
}

// install starts the epoch of c.
func (g *group) install(c *Config) {
	old := g.config
	if g.provisional != nil && g.orphaned() && c.Chain != old.Chain {
		// The first reports must have these counters. Otherwise the gaps would close without them.
		g.endProvisional()
	}
	g.config = c
	g.agreement = agreement{}
	g.saidDrained = false
	if c.Chain != old.Chain {
		g.quorumChanged = g.now // the wait for a quorum starts afresh
		if g.scope == Primary && old.Epoch > 0 {
			g.abandon(old.Version)
			g.noteParting(old)
			g.stoppedLast = old.count((*Member).inQuorum) == 1 && old.Member(g.self.ID).inQuorum() && g.hasEveryPartition()
		}
	}
	g.configSerial = g.save()

	g.restartLeases(old)
	g.restartWatching()
	g.noteDown()
	g.restartEscrow(old)
	g.restartHoldings(old)

	// Before it adopted the chain, this node may have ignored messages of the epoch.
	g.wantsEpoch = c.Chain != old.Chain && c.Chain.Founder != g.self.Process
	g.nextBeat = g.now
}

// continues reports whether a member is a voter in both configurations and in all
// between them.
func continues(old, next *Config, id ID) bool {
	before := old.Member(id)
	after := next.Member(id)
	return old.Chain == next.Chain && before.votes() && after.votes() && before.Since == after.Since
}

// save asks the driver to write the state to disk. It returns the serial number, or 0 if there
// is no write to wait for.
func (g *group) save() uint64 {
	if g.scope != Primary || !g.hasDisk {
		return 0
	}
	g.written++
	g.out.Save = &State{
		Serial:    g.written,
		Config:    g.config,
		Vote:      g.vote,
		Abandoned: g.abandoned,
		Departed:  g.departed,
	}
	return g.written
}

// unsaved reports whether a crash would take this node back to an earlier configuration.
func (g *group) unsaved() bool { return g.saved < g.configSerial }

// noteSaved records that the State with this serial number is on disk.
func (g *group) noteSaved(serial uint64) {
	wasUnsaved := g.unsaved()
	g.saved = max(g.saved, serial)
	if g.heldPromise != nil || g.heldAcceptance != nil {
		g.yield() // the time spent on the disk does not count against the ballot
	}
	if wasUnsaved && !g.unsaved() && g.peerWaitsToStop() {
		g.nextBeat = g.now // the peer may stop once it hears that its departure is saved
	}
}

func (g *group) send(to Process, b Body) {
	m := Message{From: g.self.Process, To: to, Scope: g.scope, Version: g.config.Version, Body: b}
	if g.mayLackConfig(to.ID) {
		m.Config = g.config
	}
	g.out.Messages = append(g.out.Messages, m)
}

// mayLackConfig reports whether a message to a node must carry this node's configuration.
func (g *group) mayLackConfig(id ID) bool {
	if g.config.Epoch == 0 || id == g.self.ID {
		return false
	}
	p := g.peer(id)
	return p == nil || p.version.Chain != g.config.Chain || p.version.Epoch < g.config.Epoch
}

func (g *group) receive(m *Message) {
	if m.Config != nil && g.startedWithoutCounts(m.Config) {
		// A cluster that waits for the real counts outranks that one, whose nodes then join it.
		g.bootstrap(Bootstrap{Wall: m.Config.Chain.Founded + int64(time.Millisecond)})
	}
	if m.Config != nil && g.adopts(m) {
		g.install(m.Config)
	}
	if beat, ok := m.Body.(Heartbeat); ok {
		g.receiveHeartbeat(m, beat)
		return
	}

	switch {
	case m.Version != g.config.Version:
		// Each epoch starts agreement and replication afresh.
	case !m.Ordered():
		g.receivePaxos(m.From, m.Body)
	case m.To == g.self.Process && g.joined() && g.config.voter(m.From) != nil:
		// A vote survives a restart, but a replication stream connects two particular processes.
		g.receiveOrdered(m.From.ID, m.Body)
	}
}

// advance does whatever the last event or the passing of time has made due.
func (g *group) advance() {
	g.detect()
	g.renewLease()
	g.advanceEscrow()
	g.resumeTransfers()
	g.endDoubt()
	g.placeIfStalled()
	g.noteDurable()
	g.updateHealth()
	g.advanceAgreement()

	if g.scope == Primary && !g.departed && g.departure() == Departed && g.mayForgetCluster() {
		g.departed = true
		g.save()
	}

	if len(g.peers) > 0 && g.passed(g.nextBeat) {
		g.judgePace()
		g.sendHeartbeats()
	}
	g.sendWatchBeats()
}

// updateHealth recomputes what this node says in its heartbeats. If that has changed, it brings
// the next heartbeats forward.
func (g *group) updateHealth() {
	h := Health{
		Name:       g.self.Name,
		Zone:       g.self.Zone,
		Address:    g.self.Address,
		Silent:     g.silentVoters(),
		Candidates: g.candidates(),
		Lease:      g.neededLease(),
		Delay:      g.load.Delay,
		Slow:       g.slowPeers(),
		GapEpoch:   g.latestGap(),
		Storage:    g.storage(),
		Guests:     g.guestFlags(),
	}
	if g.needsDisk() {
		h.Disk = g.disk
	}
	h.Suspects, h.Fenced = g.watchReport()

	for _, id := range h.Candidates {
		if i, found := slices.BinarySearch(g.endorsed, id); !found {
			g.endorsed = slices.Insert(g.endorsed, i, id)
		}
	}
	if g.resigned {
		h.Lease = 0 // see Health.resigned
	}
	if !g.joined() {
		h.Successors = g.remaining
		h.StoppedLast = g.stoppedLast
	} else if g.scope == Primary {
		g.remaining = nil
		g.stoppedLast = false
	}

	standsDown := g.standsDown()
	if standsDown && g.escrow.state == escrowClosed {
		g.escrow.limit = 0 // so that the owners need not reserve it
	}
	h.Escrow = g.declareEscrow(h.Candidates)

	set := func(f Flags, on bool) {
		if on {
			h.Flags |= f
		}
	}
	connected, drained := g.updateApplication()
	g.saidDrained = g.saidDrained || drained
	set(HasLease, g.hasLease())
	set(Withdrawn, g.resigned || g.abstains() || g.withdraws() || standsDown)
	set(Abstains, g.abstains())
	set(WantsLeave, g.wantsLeave())
	set(Drained, drained)
	set(CaughtUp, g.caughtUp())
	set(WantsEpoch, g.wantsEpoch)
	set(Connected, connected)

	if !g.health.equal(&h) {
		g.health = new(h)
		g.upToDate = false
		g.beatSoon()
	}
}
