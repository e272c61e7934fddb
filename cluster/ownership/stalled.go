package ownership

// A voter that has restarted decides nothing until a new epoch lists its new process. That usually takes a
// moment, for which calls wait. But an epoch needs a quorum of saved votes. While too few disks work, the
// calls for the restarted voter's partitions must not wait, and are decided from shares as if it were down.

// stalled reports whether a voter has restarted, and too few voters can save a vote to admit it.
func (g *group) stalled() bool {
	if g.scope != Primary || !g.hasQuorum {
		return false
	}
	restarted := func(m *Member) bool {
		process, _ := g.reach(m.ID)
		return m.votes() && process.Instance > m.Instance
	}
	return g.config.count(restarted) > 0 && !g.config.quorum(g.savesVotes)
}

// savesVotes reports whether m is a reachable voter whose disk works, or that has none.
func (g *group) savesVotes(m *Member) bool {
	if !g.reachesVoter(m) {
		return false
	}
	if m.ID == g.self.ID || g.unreplicated {
		// Nodes without standbys do not report their disks. Disks often fill up together.
		return g.disk == DiskWorks
	}
	return g.peer(m.ID).beat.Health.Disk == DiskWorks
}

// placeIfStalled has a restarted voter work out the targets of its stored epoch, so that it sends calls to
// the same nodes as its peers do.
func (g *group) placeIfStalled() {
	if !g.placed && !g.joined() && g.stalled() {
		g.requestRing()
	}
}

// Stalled reports whether a voter has restarted, and cannot be admitted until more disks work.
func (a *Authority) Stalled() bool { return a.primary.stalled }
