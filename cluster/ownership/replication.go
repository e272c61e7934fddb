package ownership

import (
	"cmp"
	"slices"
)

// replica is an owner's record of a node that may have a copy. The owner confirms
// no write without it until it has dropped the copy or is down.
type replica struct {
	id    ID
	state replicaState
}

type replicaState uint8

const (
	stale        replicaState = iota // it needs a snapshot
	syncing                          // it has not acknowledged the snapshot yet
	syncingStale                     // it needs another snapshot after that
	synced                           // it has acknowledged the snapshot
	dropping                         // it has not acknowledged Drop yet
	lost                             // its stream is broken until the next epoch
)

func staleReplicas(ids []ID) []replica {
	replicas := make([]replica, len(ids))
	for i, id := range ids {
		replicas[i].id = id
	}
	return replicas
}

func (p *partition) replica(id ID) *replica {
	if i := slices.IndexFunc(p.replicas, func(r replica) bool { return r.id == id }); i >= 0 {
		return &p.replicas[i]
	}
	return nil
}

// inSync reports whether every replica has acknowledged its last snapshot.
func (p *partition) inSync() bool {
	return !slices.ContainsFunc(p.replicas, func(r replica) bool { return r.state != synced })
}

// resync marks every replica as needing a new snapshot.
func (p *partition) resync() {
	for i := range p.replicas {
		switch r := &p.replicas[i]; r.state {
		case synced:
			r.state = stale
		case syncing:
			r.state = syncingStale
		default:
		}
	}
}

// reviewReplicas forgets the replicas that were removed. A replica needs a new snapshot if it has
// restarted, or if a message to or from it was under way, because the new epoch ignores that message.
func (g *group) reviewReplicas(p *partition, old *Config) {
	p.replicas = slices.DeleteFunc(p.replicas, func(r replica) bool { return !continues(old, g.config, r.id) })
	for i := range p.replicas {
		r := &p.replicas[i]
		restarted := old.Member(r.id).Instance != g.config.Member(r.id).Instance
		becameGuest := g.config.IsGuest(r.id) && !old.IsGuest(r.id) // the snapshot deletes its durable counts
		if r.state != synced || restarted || becameGuest {
			r.state = stale
		}
	}
}

// restartStream asks for a new epoch, in which a peer gets new snapshots.
func (g *group) restartStream(id ID) {
	g.wantsEpoch = true
	g.brokenStreams = append(g.brokenStreams, id)
	for i := range g.partitions {
		if r := g.partitions[i].replica(id); r != nil {
			r.state = lost
			g.routes.invalidate(i)
		}
	}
}

// copying reports whether this voter has counters to send or to collect in this epoch.
func (g *group) copying() bool {
	if !g.joined() {
		return false
	}
	for i := len(g.partitions) - 1; i >= 0; i-- { // the last ones are copied last
		p := &g.partitions[i]
		if p.Role == Owner && (p.target != g.self.ID || len(p.offers) > 0 || !p.inSync()) {
			return true
		}
	}
	return !g.recovered
}

// awaitsPartitions reports whether this voter has yet to receive a partition or a replica in this epoch.
func (g *group) awaitsPartitions() bool {
	for i := range g.partitions {
		p := &g.partitions[i]
		awaitsTransfer := p.target == g.self.ID && p.Role != Owner
		awaitsSnapshot := p.standby == g.self.ID && p.Role == None
		if awaitsTransfer || awaitsSnapshot {
			return true
		}
	}
	return false
}

// stream sends an ordered message to the process that the configuration lists for a voter.
func (g *group) stream(to ID, b Body) { g.send(g.config.Member(to).Process, b) }

func (g *group) replicateAll() {
	for i := range g.partitions {
		g.replicate(i)
	}
}

// replicate takes an owner's next steps towards the placement: it hands the
// partition to the target or, as the target, keeps exactly the standby as replica.
func (g *group) replicate(i int) {
	p := &g.partitions[i]
	if p.Role != Owner {
		return
	}

	isTarget := p.target == g.self.ID
	wanted := p.target
	if isTarget {
		wanted = p.standby
	}
	if g.placed && wanted != 0 && p.replica(wanted) == nil {
		p.replicas = append(p.replicas, replica{id: wanted})
		g.routes.invalidate(i)
	}

	if g.recovered && isTarget {
		g.collectStrays(i)
	}
	for j := range p.replicas {
		if r := &p.replicas[j]; r.state == stale {
			r.state = syncing
			g.stream(r.id, g.snapshot(i))
		}
	}

	// The remaining steps give up the ownership, a stray or a replica. That is safe only when every
	// replica has all the counts.
	if !g.placed || !p.inSync() {
		return
	}
	if isTarget {
		g.releaseStrays(i)
	}
	for j := range p.replicas {
		if r := &p.replicas[j]; !g.keepsReplica(p, r.id) {
			r.state = dropping
			g.stream(r.id, Drop{Partition: i})
			g.routes.invalidate(i)
		}
	}
	if !isTarget && p.inSync() {
		g.transfer(i)
	}
}

// keepsReplica reports whether an owner whose replicas are in sync still needs one of them.
func (g *group) keepsReplica(p *partition, id ID) bool {
	if id == p.target || id == p.standby {
		return true
	}
	if p.target == g.self.ID {
		return false
	}
	if g.config.Member(g.self.ID).Status != Leaving {
		return true // durable calls wait for a Drop, and this node's handoff has no time limit
	}

	if p.Gap != Complete {
		// A replica that has spent escrow answers a Drop only once it has reconciled. That waits
		// for the gap, which only the target can close.
		return true
	}

	// A new owner must send each replica a snapshot before it can drop it. When several members stop at
	// once, that would double the work of those that remain. So leaving members are dropped before the
	// transfer, unless all copies would then be in one zone.
	m := g.config.Member(id)
	onlyOtherZone := m.Zone != g.self.Zone && g.config.Member(p.target).Zone == g.self.Zone
	return m.Status != Leaving || onlyOtherZone
}

// transfer makes the target the owner, and this node its replica. If the message
// is lost with the epoch, recovery finds this copy to be the best.
func (g *group) transfer(i int) {
	p := &g.partitions[i]
	if target := g.peer(p.target); target == nil || !target.serving {
		return // without a lease, the target could not decide the partition
	}
	if g.keepsCountsFrom(p.target) {
		return // the next epoch has another target
	}
	if g.batchFull || slices.Contains(g.congested, p.target) {
		return // fillBatch tries again
	}

	g.transfers++
	g.lastTransfer = g.now
	g.batchFull = g.transfers >= g.transferBatch()

	t := Transfer{Partition: i}
	for _, r := range p.replicas {
		if r.id != p.target {
			t.Replicas = append(t.Replicas, r.id)
		}
	}

	ended := tenure{term: p.Term, replicas: p.replicas}
	p.replicas = nil
	p.owner = p.target
	g.setCopy(OpLabel, i, Replica, transferTerm(g.config.Epoch), p.Gap)
	p.former = ended
	g.stream(p.target, t)
}

// transferBatch is how many partitions are transferred before a pause. Nobody decides a
// partition while its Transfer waits in the target's queue, so that queue must stay short.
func (g *group) transferBatch() int {
	const minBatches = 64 // to transfer all partitions
	size := len(g.partitions) / minBatches
	if g.load.Delay > 0 {
		size = len(g.partitions) // each batch would wait for the processor again
	}
	size = min(size, g.maxTransfers)
	return max(size, 1)
}

// pauseTransfers is called when the epoch is about to end. A Transfer that is under way then leaves
// its partition without an owner until the slowest voter has reported.
func (g *group) pauseTransfers() {
	g.batchFull = true
	g.lastTransfer = g.now + g.lease().ballot(1)
}

// resumeTransfers starts the next batch once the pause is over.
func (g *group) resumeTransfers() {
	for g.batchFull && g.passed(g.lastTransfer+g.lease().transferPause()) {
		g.transfers = 0
		g.batchFull = false
		g.fillBatch()
	}
}

// fillBatch transfers the partitions that have been waiting for a pause to end, or for their target.
func (g *group) fillBatch() {
	for i := 0; i < len(g.partitions) && !g.batchFull; i++ {
		p := &g.partitions[i]
		if p.Role == Owner && p.target != g.self.ID && p.inSync() {
			g.replicate(i)
		}
	}
}

// snapshot returns the message that gives a replica this owner's copy of partition i.
func (g *group) snapshot(i int) Snapshot {
	p := &g.partitions[i]
	s := Snapshot{Partition: i, Term: p.Term, Gap: p.Gap, GapEpoch: p.GapEpoch, Coverage: p.coverage}
	if p.Gap != Complete {
		s.GapAge = max(g.now-p.gapSince, 0)
	}
	return s
}

// receiveOrdered handles a message on the replication stream of a voter in this epoch.
func (g *group) receiveOrdered(from ID, body Body) {
	// at handles a message about partition i, and then takes the steps that this has made possible.
	at := func(i int, handle func(p *partition)) {
		if g.valid(i) {
			handle(&g.partitions[i])
			g.replicate(i)
		}
	}

	switch b := body.(type) {
	case Report:
		g.receiveReport(from, b)
	case Snapshot:
		at(b.Partition, func(p *partition) {
			p.owner = from
			p.GapEpoch = b.GapEpoch
			p.coverage = b.Coverage

			// Conserved limits refill from the start of a gap, so a new owner must keep that start.
			// Time in transit only makes it later, which is safe. The value 0 would mean "not set".
			p.gapSince = cmp.Or(g.now-b.GapAge, 1)
			g.setCopy(OpInstall, b.Partition, Replica, b.Term, b.Gap)
			g.stream(from, Ack{Partition: b.Partition})
		})
	case Transfer:
		notVoter := func(id ID) bool { return !g.config.Member(id).votes() }
		if slices.ContainsFunc(b.Replicas, notVoter) {
			return
		}
		at(b.Partition, func(p *partition) {
			sender := replica{id: from, state: synced}
			if slices.Contains(g.brokenStreams, from) {
				sender.state = lost // it will miss the writes of this epoch
			}
			p.replicas = append(staleReplicas(b.Replicas), sender)
			g.setCopy(OpLabel, b.Partition, Owner, transferTerm(g.config.Epoch), p.Gap)
		})
	case Drop:
		at(b.Partition, func(p *partition) {
			p.dropFor = from
			g.finishDrop(b.Partition)
		})
	case Ack:
		at(b.Partition, func(p *partition) { g.receiveAck(p, from) })
	case Fetch:
		at(b.Partition, func(*partition) { g.stream(from, g.answerFetch(b)) })
	case Merge:
		at(b.Partition, func(*partition) { g.receiveMerge(from, b) })
	case Discard:
		at(b.Partition, func(*partition) { g.receiveDiscard(from, b.Partition) })
	}
}

func (g *group) receiveAck(p *partition, from ID) {
	switch r := p.replica(from); {
	case r == nil:
	case r.state == syncing:
		r.state = synced
		g.routes.invalidate(p.Partition)
	case r.state == syncingStale:
		r.state = stale
	case r.state == dropping:
		p.replicas = slices.DeleteFunc(p.replicas, func(r replica) bool { return r.id == from })
		g.routes.invalidate(p.Partition)
	}
}

// finishDrop deletes a copy as asked, unless the owner must go on waiting for this
// node because it may have spent escrow.
func (g *group) finishDrop(i int) {
	p := &g.partitions[i]
	if p.dropFor == 0 || (g.scope == Primary && g.escrow.blocks()) {
		return
	}
	g.stream(p.dropFor, Ack{Partition: i})
	p.Copy = Copy{}
	p.dropFor = 0
	g.apply(OpDrop, i)
}

func (g *group) finishDrops() {
	for i := range g.partitions {
		g.finishDrop(i)
	}
}
