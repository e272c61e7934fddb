package ownership

import (
	"cmp"
	"slices"
	"time"
)

// A voter that stays much slower than the others rests: it gets the status Leaving, so that it
// hands off its partitions, but it keeps its vote. It becomes Active again when it has recovered.

const (
	// A peer lags if its mean round trip exceeds minLag, and lagFactor times that of the median peer.
	minLag    = 10 * time.Millisecond
	lagFactor = 4
	// While the median peer is busy too, it must also exceed severeLag.
	severeLag = 100 * time.Millisecond
	// It becomes slow after lagging for slowAfter, and recovers after recoveredAfter without lag.
	slowAfter      = 3 * time.Second
	recoveredAfter = 10 * time.Second
	// Giving its keys back costs CPU that the checks of a spike need. So a busy node waits for
	// recoveredInOverload instead. A longer overload needs the peer's capacity.
	recoveredInOverload = time.Minute
	// The mean covers about meanOver. A round trip counts as at most maxSample, so that a single
	// stall is forgotten before slowAfter.
	meanOver  = time.Second
	maxSample = 150 * time.Millisecond
	// minActive members are needed for an owner and a standby.
	minActive = 2
)

// pace is how quickly a peer has answered.
type pace struct {
	// delay is the mean round trip, and fastest the shortest.
	delay, fastest time.Duration
	// drift is the part of delay that a difference between the clocks could explain.
	drift time.Duration
	// lagging has had its value since lagChanged.
	lagging    bool
	lagChanged Time
	slow       bool
}

// sample adds a round trip, measured sinceLast after the previous one. It may be too long by drift.
func (p *pace) sample(roundTrip, drift, sinceLast time.Duration) {
	roundTrip = min(max(roundTrip, 1), maxSample)
	if p.fastest == 0 || roundTrip < p.fastest {
		p.fastest = roundTrip
	}

	// The mean is weighted by time, but the first sample after a long silence must not replace it.
	weight := min(float64(sinceLast)/float64(meanOver), 0.5)
	p.delay += time.Duration(weight * float64(roundTrip-p.delay))
	p.drift += time.Duration(weight * float64(min(drift, roundTrip)-p.drift))
}

// queueing is the part of the mean round trip that distance does not explain.
func (p *pace) queueing() time.Duration { return p.delay - p.fastest }

// medianPace returns the pace of the reachable peer with the median delay, or nil if there is none.
func (g *group) medianPace() *pace {
	var buffer [smallCluster]*pace
	paces := buffer[:0]
	for _, p := range g.peers {
		if p.reachable {
			paces = append(paces, &p.pace)
		}
	}
	if len(paces) == 0 {
		return nil
	}
	slices.SortFunc(paces, func(a, b *pace) int { return cmp.Compare(a.delay, b.delay) })
	return paces[(len(paces)-1)/2]
}

// judgePace compares each peer with the median one. If this node or all nodes are slow,
// none stands out.
func (g *group) judgePace() {
	median := g.medianPace()
	if median == nil {
		return
	}

	recovery := recoveredAfter
	if g.load.ShortOfCPU {
		recovery = recoveredInOverload
	}

	threshold := max(minLag, lagFactor*median.delay)
	// A handoff costs CPU at both ends. If the others are short of it too, checks would miss their deadline.
	othersAreBusy := median.queueing() > minLag
	for _, p := range g.peers {
		if !g.heardLately(p) {
			continue
		}

		delay := p.delay
		if p.beat.Health.Zone != g.self.Zone {
			delay = p.queueing() // the distance to another zone is intended
		}
		delay -= p.drift // otherwise a peer with a slow clock could rest forever
		if p.lagging {
			delay *= 2 // so that a few quick answers do not restart the wait
		}

		tolerated := othersAreBusy && !p.slow && p.delay < severeLag
		p.judge(g.now, delay > threshold && !tolerated, recovery)
	}
}

// judge records whether the peer lags now, and changes slow once that has lasted long enough.
func (p *pace) judge(now Time, lagging bool, recovery time.Duration) {
	if lagging != p.lagging {
		p.lagging = lagging
		p.lagChanged = now
	}
	wait := recovery
	if lagging {
		wait = slowAfter
	}
	if now-p.lagChanged >= wait {
		p.slow = lagging
	}
}

// slowPeers returns Health.Slow.
func (g *group) slowPeers() (ids []ID) {
	for _, p := range g.peers {
		if p.slow {
			ids = append(ids, p.ID)
		}
	}
	return ids
}

// reviewPace lets the slow members of next rest, and ends the rest of the others.
func (g *group) reviewPace(next *Config, o opinions) {
	for i := range next.Members {
		m := &next.Members[i]
		quorumFinds := func(slow bool) bool {
			return g.config.quorum(func(voter *Member) bool {
				h := o.of(voter.ID)
				return h != nil && slices.Contains(h.Slow, m.ID) == slow
			})
		}
		own := o.of(m.ID)
		resting := m.Status == Leaving && own != nil && !own.is(WantsLeave) && own.Disk == DiskWorks
		seemsSlow := m.Status == Active && slices.Contains(g.health.Slow, m.ID)
		switch {
		case resting && (quorumFinds(false) || !next.canSpare(m)):
			m.Status = Active
		case seemsSlow && quorumFinds(true) && next.canSpare(m):
			m.Status = Leaving
		}
	}
}

// canSpare reports whether the other active members can take m's partitions: they are more than
// half of the voters, and can still keep each standby in another zone if m could.
func (c *Config) canSpare(m *Member) bool {
	var zones []string
	for i := range c.Members {
		if other := &c.Members[i]; other != m && other.Status == Active {
			zones = append(zones, other.Zone)
		}
	}
	if len(zones) < minActive || 2*len(zones) <= c.voters() {
		return false
	}
	zoneStaysActive := slices.Contains(zones, m.Zone)
	return zoneStaysActive || len(slices.Compact(zones)) > 1
}
