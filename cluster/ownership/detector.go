package ownership

import (
	"slices"
	"sort"
	"time"
)

// detector tracks which peers are reachable, from heartbeats between all pairs.
type detector struct {
	peers              []*peer // sorted by ID
	health             *Health // this node's
	lastBeat, nextBeat Time
	// beatsPaidUntil advances by roundCost with each round of heartbeats.
	beatsPaidUntil Time
	// hasQuorum says whether a quorum of the voters is reachable, and
	// quorumChanged since when.
	hasQuorum     bool
	quorumChanged Time
	// healedAt is when a silent process was last heard again, or 0.
	healedAt Time
	// redialsEnd is until when voters may still be reconnecting after a split, or 0 once all have.
	redialsEnd Time
	// witnessed are the exited peers that were in contact with this node until the end.
	witnessed []ID
	// indebted are the exited peers that had resigned with spent escrow.
	indebted []ID
}

// peer is what a node knows of another. Only the ID is set until it is heard from.
type peer struct {
	Process
	listed bool // by the membership layer
	// version, beat and heard describe its latest heartbeat.
	version Version
	beat    Heartbeat
	heard   Time
	// reachable says whether heartbeats pass both ways, and changed since when.
	reachable bool
	changed   Time
	// serving says whether it is reachable and has a lease. Handoffs wait for that.
	serving bool
	// roundTrip is an estimate that ignores stalls, and lastRoundTrip the latest measurement.
	roundTrip, lastRoundTrip time.Duration
	pace
	grants
}

func (g *group) search(id ID) (int, bool) {
	i := sort.Search(len(g.peers), func(i int) bool { return g.peers[i].ID >= id })
	return i, i < len(g.peers) && g.peers[i].ID == id
}

// peer returns nil for an unknown ID.
func (g *group) peer(id ID) *peer {
	if i, ok := g.search(id); ok {
		return g.peers[i]
	}
	return nil
}

func (g *group) addPeer(id ID) *peer {
	i, ok := g.search(id)
	if !ok {
		g.peers = slices.Insert(g.peers, i, &peer{Process: Process{ID: id}, changed: g.now})
		g.beatSoon()
	}
	return g.peers[i]
}

// meet records which peers the membership layer lists, and adds the new ones.
func (g *group) meet(live []ID) {
	for _, p := range g.peers {
		p.listed = false
	}
	for _, id := range live {
		if id != g.self.ID {
			g.addPeer(id).listed = true
		}
	}
}

// beatSoon brings the next heartbeats forward. A few rounds may follow each other quickly, as a
// failover needs. Further news waits, so that many joins at once do not flood a large cluster.
func (g *group) beatSoon() {
	affordable := g.beatsPaidUntil - quickRounds*g.roundCost()
	g.nextBeat = min(g.nextBeat, max(g.lastBeat+g.lease().coalesce(), affordable))
}

// roundCost is the least mean interval between rounds of heartbeats.
func (g *group) roundCost() time.Duration {
	extraPeers := max(len(g.peers)-smallCluster, 0)
	// Overload lengthens the lease, and also causes constant news. Sending that as often as before
	// would keep the overload going.
	slowdown := max(int(g.lease().granted()/largeClusterLease), 1)
	return min(time.Duration(extraPeers*slowdown)*costPerPeer, g.lease().heartbeat()*3/4)
}

// hears reports whether p's latest heartbeat arrived less than a lease and the grace ago, and p has not exited.
func (g *group) hears(p *peer) bool {
	return p.heard > 0 && !g.passed(p.heard+g.lease().granted()+g.grace(p)) && !g.exited(p.ID)
}

// heardLately is like hears, but also holds for a peer that is too slow for the current lease.
func (g *group) heardLately(p *peer) bool {
	return p.heard > 0 && g.now-p.heard < largeClusterLease+g.slack(p) && !g.exited(p.ID)
}

func (g *group) sendHeartbeats() {
	for _, p := range g.peers {
		g.sendHeartbeat(p)
	}
	g.lastBeat = g.now
	g.beatsPaidUntil = max(g.beatsPaidUntil, g.now) + g.roundCost()
	g.nextBeat = towardTick(g.now, g.lease().heartbeat())
	g.nextWatchBeat = towardTick(g.now, g.lease().watchBeat())
	g.wakeAt(g.nextBeat)
}

func (g *group) sendHeartbeat(p *peer) {
	beat := Heartbeat{Sent: g.now, GraceOver: g.now >= g.graceEnd, Unsaved: g.unsaved(), Health: g.health}
	if g.hears(p) {
		beat.Echo = p.beat.Sent
		beat.Held = g.now - p.heard
		beat.Grant = g.grant(p)
		if w := g.watchOf(p); w != nil {
			beat.Watch = w.grant
		}
	}
	g.send(p.Process, beat)
}

// hasLaterBeat reports whether a later heartbeat of p has overtaken beat, which m carries.
func (p *peer) hasLaterBeat(m *Message, beat *Heartbeat) bool {
	if m.From.Instance != p.Instance {
		return m.From.Instance < p.Instance
	}
	earlierEpoch := m.Version.Chain == p.version.Chain && m.Version.Epoch < p.version.Epoch
	return beat.Sent < p.beat.Sent || earlierEpoch
}

func (g *group) receiveHeartbeat(m *Message, beat Heartbeat) {
	p := g.addPeer(m.From.ID)
	if p.hasLaterBeat(m, &beat) {
		return
	}
	if m.To != g.self.Process {
		// The peer answers an earlier run of this node, whose clock readings mean nothing now.
		beat.Echo = 0
		beat.Grant = false
	}

	newProcess := p.Process != m.From
	if !g.hears(p) {
		g.beatSoon() // the peer needs an echo before it counts this node as reachable
		if !newProcess {
			g.healedAt = g.now
		}
	}
	if newProcess || p.version != m.Version || !p.beat.Health.equal(beat.Health) {
		g.upToDate = false
	}
	if newProcess {
		p.pace = pace{}
	}
	g.testDiskWith(p.beat.Health, beat.Health)

	sinceLast := g.now - p.heard
	p.Process = m.From
	p.version = m.Version
	p.beat = beat
	p.heard = g.now

	if beat.Echo > 0 {
		g.measureRoundTrip(p, sinceLast)
		g.noteGrants(p)
	}
	g.noteWatch(p)
}

// measureRoundTrip updates p's round trips from its latest heartbeat, which arrived sinceLast after
// the previous one.
func (g *group) measureRoundTrip(p *peer, sinceLast time.Duration) {
	beat := &p.beat
	roundTrip := max(g.now-beat.Echo-beat.Held, 0)
	p.lastRoundTrip = roundTrip

	// A peer that was frozen may answer before it reads what has arrived meanwhile. If it echoes
	// a heartbeat that is two intervals old, the later ones are waiting there, and so are checks.
	unread := max(beat.Held-2*g.lease().heartbeat(), 0)
	p.sample(roundTrip+unread, maxDrift(beat.Held), sinceLast)

	// The estimate falls at once and rises slowly, so that a stall does not count,
	// nor the heartbeats that arrive together after it.
	maxRise := min(p.roundTrip/4+g.lease().roundTripStep(), sinceLast)
	p.roundTrip = min(roundTrip, p.roundTrip+maxRise)
}

// detect updates reachability and forgets peers that are gone.
func (g *group) detect() {
	// A peer is kept until this node's grant to it has expired, because its removal must wait for that.
	gone := func(p *peer) bool { return !p.listed && !g.hears(p) && g.passed(p.given) }
	g.peers = slices.DeleteFunc(g.peers, gone)

	for _, p := range g.peers {
		hearsThisNode := p.beat.Echo > 0
		reachable := hearsThisNode && g.hears(p)
		if reachable != p.reachable {
			p.reachable = reachable
			p.changed = g.now
			g.upToDate = false
		}

		wasServing := p.serving
		p.serving = p.reachable && p.beat.Health.is(HasLease)
		if p.serving && !wasServing {
			g.fillBatch() // transfers may have been waiting for the peer's lease
		}
	}

	hasQuorum := g.config.quorum(g.reachesVoter)
	if hasQuorum != g.hasQuorum {
		if hasQuorum {
			g.expectRedials()
		}
		g.hasQuorum = hasQuorum
		g.quorumChanged = g.now
	}
}

// reach returns the process with that ID and its health, or nil if it is not reachable.
func (g *group) reach(id ID) (Process, *Health) {
	if id == g.self.ID {
		return g.self.Process, g.health
	}
	if p := g.peer(id); p != nil && p.reachable {
		return p.Process, p.beat.Health
	}
	return Process{}, nil
}

// reachesVoter reports whether m is reachable and able to vote in this chain. m may be this node.
func (g *group) reachesVoter(m *Member) bool {
	if m.ID == g.self.ID {
		return g.mayVote(g.self.Process)
	}
	p := g.peer(m.ID)
	if p == nil || !p.reachable {
		return false
	}
	return g.mayVote(p.Process) && p.version.Chain == g.config.Chain && !p.beat.Health.is(Abstains)
}

func (g *group) reachesAllVoters() bool { return g.config.count(g.reachesVoter) == g.config.voters() }

// currentHealth returns a reachable voter's health if it refers to this epoch, or nil.
func (g *group) currentHealth(m *Member) *Health {
	if !g.reachesVoter(m) {
		return nil
	}
	if p := g.peer(m.ID); p != nil && p.version != g.config.Version {
		return nil
	}
	_, h := g.reach(m.ID)
	return h
}

// candidates returns the reachable nodes that could be admitted as voters.
func (g *group) candidates() (ids []ID) {
	if g.released {
		return nil // this node is about to exit, and its former mirror would apply again
	}
	for _, p := range g.peers {
		m := g.config.Member(p.ID)
		if !p.reachable || m.votes() {
			continue
		}
		// A drained node that is not down has left, or never joined.
		isDown := m != nil && m.Status == Down
		if isDown || !p.beat.Health.is(Drained) {
			ids = append(ids, p.ID)
		}
	}
	return ids
}

// withdraws reports whether this voter should give way because it cannot reach
// voters that others still hear. Replication needs all links, so one end of each
// must go: the one with several broken links, or else the one with the later name.
func (g *group) withdraws() bool {
	if !g.joined() || g.unreplicated {
		return false
	}

	broken := 0
	latestName := true
	since := Never
	for _, p := range g.peers {
		if p.reachable || g.exited(p.ID) || g.config.IsGuest(p.ID) {
			continue
		}
		if m := g.config.Member(p.ID); m.votes() && g.heardByOthers(p.ID) {
			broken++
			latestName = latestName && m.Name < g.self.Name
			since = min(since, p.changed)
		}
	}

	// Both ends see a broken link. The end with the better reason to go waits less, so that its
	// removal ends the wait of the other.
	var place int
	switch {
	case broken > 0 && g.config.IsGuest(g.self.ID):
		place = 0 // no voter gives way to a guest
	case broken > 1 && latestName:
		place = 0
	case broken > 1:
		place = 1
	case broken == 1 && latestName:
		place = 2
	default:
		return false
	}
	return g.passed(since + g.lease().brokenLink(place) + g.load.slack())
}

// heardByOthers reports whether another voter still gets lease requests from a member.
func (g *group) heardByOthers(id ID) bool {
	return g.anyVoter(func(m *Member, h *Health) bool { return m.ID != g.self.ID && !slices.Contains(h.Silent, id) })
}

// anyVoter reports whether the health of some voter in this epoch matches.
func (g *group) anyVoter(match func(*Member, *Health) bool) bool {
	return g.config.count(func(m *Member) bool {
		h := g.currentHealth(m)
		return h != nil && match(m, h)
	}) > 0
}

// turn is how long this node lets others go first: one heartbeat, or the time that a busy peer's
// message may take, for each reachable peer that matches and has a smaller ID.
func (g *group) turn(match func(*peer) bool) (wait time.Duration) {
	for _, p := range g.peers {
		if p.ID < g.self.ID && p.reachable && match(p) {
			wait += max(g.lease().heartbeat(), g.slack(p)/2)
		}
	}
	return wait
}
