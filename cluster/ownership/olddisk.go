package ownership

import "math"

// A disk that was restored from a snapshot lacks confirmed writes, although its headers say that it has
// them. It shows only in a comparison with another disk. But after a crash a sound disk can be behind too,
// by the calls that were in flight. So being behind is a reason to wait for a while, and no proof.

// freshnessOf returns claim.freshness.
func freshnessOf(c *ReportedCopy) uint64 {
	if c.fromDisk() {
		return c.Records
	}
	return math.MaxUint64 // an owner has filled the copy since its holder started
}

// doubtOldDisks gives a gap to each best claim that is the only copy, if its holder is behind in another
// partition and a down member may have a better one.
func (g *group) doubtOldDisks(best []claim) {
	outdated := make(map[ID]int)
	copies := make([]int, len(best))
	for id, report := range g.reports {
		for _, c := range report.Copies {
			copies[c.Partition]++
			if c.fromDisk() && c.Records < best[c.Partition].Records {
				outdated[id]++
			}
		}
	}
	g.out.Outdated += outdated[g.self.ID]

	mayHaveBetter := func(m *Member) bool { return m.Status == Down && g.mayStoreCounts(m.Identity) }
	if len(outdated) == 0 || g.config.count(mayHaveBetter) == 0 {
		return
	}
	for i, c := range best {
		if c.fromDisk() && copies[i] == 1 && outdated[c.holder] > 0 {
			doubted := *c.ReportedCopy
			doubted.Gap = AllLost
			best[i].ReportedCopy = &doubted
			g.doubtEnd = g.now + g.timing.FullAfter
		}
	}
}

// endDoubt lets the doubted copies close their gaps, once the down members have had time to start.
func (g *group) endDoubt() {
	if g.doubtEnd == 0 || !g.passed(g.doubtEnd) {
		return
	}
	g.doubtEnd = 0
	g.replicateAll()
	if g.config.has(Down) {
		g.wantsEpoch = true // only new reports show that no gap needs their disks any more
	}
}
