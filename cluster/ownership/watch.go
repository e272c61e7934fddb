package ownership

import (
	"slices"
	"time"

	"github.com/murmurate/murmurate/internal/timing"
)

// A large cluster has a long lease, because heartbeats between all pairs must be rare. So that a
// silent member is still replaced quickly, each voter also needs a short lease from its watchers:
// its neighbors in the order of IDs.

const (
	watchersEach = 4
	// A voter needs the grants of watchersToHold of its watchers. watchersToFence can therefore
	// end its lease.
	watchersToHold  = 2
	watchersToFence = watchersEach - watchersToHold + 1
)

// watching is a node's state as a watcher and as a watched voter, in one epoch.
type watching struct {
	// circle lists the voters by ID. It is nil in a small cluster, which has no watchers.
	circle []ID
	// watches has an entry for each neighbor. Neighbors watch each other.
	watches []watch
	// graceEnd is until when this node needs no short lease. The start of an epoch is its busiest
	// time, and the grants of the former watchers do not count any more. See endGraceIfSettled.
	graceEnd      Time
	nextWatchBeat Time
}

// watch holds the short leases between this node and one neighbor.
type watch struct {
	neighbor Process
	// received is the end of the neighbor's grant. given is the end of this node's, or 0 until
	// the neighbor is known to obey its watchers in this epoch.
	received, given Time
	// graceEnd is when the neighbor's grace period has certainly ended.
	graceEnd Time
	// grant is the duration granted for the neighbor's latest heartbeat.
	grant time.Duration
	// revoked is set once this node has accepted the neighbor's removal. It then grants no more.
	revoked bool
}

// restartWatching finds this node's neighbors in a new epoch, and starts its grace period.
func (g *group) restartWatching() {
	g.watching = watching{graceEnd: g.now + g.lease().usable()}
	if g.config.voters() <= smallCluster {
		return
	}
	for i := range g.config.Members {
		if m := &g.config.Members[i]; m.votes() {
			g.circle = append(g.circle, m.ID)
		}
	}
	if !g.joined() {
		return
	}
	watchers, _ := g.watchersOf(g.self.ID)
	for _, id := range watchers {
		g.watches = append(g.watches, watch{neighbor: g.config.Member(id).Process})
	}
}

// watchersOf returns the two voters before id and the two after it, if it has watchers.
func (g *group) watchersOf(id ID) (watchers [watchersEach]ID, watched bool) {
	at, watched := slices.BinarySearch(g.circle, id)
	if !watched {
		return watchers, false
	}
	n := len(g.circle)
	for i, offset := range [watchersEach]int{-2, -1, 1, 2} {
		watchers[i] = g.circle[(at+offset+n)%n]
	}
	return watchers, true
}

// watchOf returns nil unless p is a neighbor.
func (g *group) watchOf(p *peer) *watch {
	for i := range g.watches {
		if g.watches[i].neighbor == p.Process {
			return &g.watches[i]
		}
	}
	return nil
}

// noteWatch records the short lease that a peer's latest heartbeat grants, and grants one for it.
func (g *group) noteWatch(p *peer) {
	w := g.watchOf(p)
	if w == nil {
		return
	}
	w.grant = 0
	if p.version != g.config.Version || p.beat.Echo == 0 {
		// A neighbor in another epoch may have other watchers, and a grant needs an echo to count from.
		return
	}
	w.received = max(w.received, p.beat.Echo+lease(p.beat.Watch).usable())

	if w.given == 0 {
		w.given = g.now
		// The neighbor's grace period began before it sent this heartbeat.
		w.graceEnd = g.now + g.lease().granted()
	}
	if p.beat.GraceOver {
		w.graceEnd = 0
	}

	if !w.revoked {
		w.grant = g.timing.shortLease(g.lease(), p.delay) + g.slack(p)
		w.given = max(w.given, g.now+w.grant)
	}
}

// watchedUntil is the end of this node's grace period or short lease, whichever is later.
func (g *group) watchedUntil() Time {
	if len(g.watches) == 0 {
		return Never
	}
	return max(g.graceEnd, g.shortLeaseEnd())
}

// shortLeaseEnd is the latest time that watchersToHold watchers have granted.
func (g *group) shortLeaseEnd() Time {
	var ends [watchersEach]Time
	for i := range g.watches {
		ends[i] = g.watches[i].received
	}
	slices.Sort(ends[:])
	return ends[watchersEach-watchersToHold]
}

// endGraceIfSettled gives up the rest of the grace period once this node has done the work of the
// new epoch. In a rollout, one grace period would otherwise follow another, and delay every failover.
func (g *group) endGraceIfSettled() {
	if g.now >= g.graceEnd {
		return
	}
	renewsInTime := g.shortLeaseEnd() > g.now+g.lease().watchBeat()
	if renewsInTime && !g.copying() && !g.awaitsPartitions() {
		g.graceEnd = g.now
	}
}

// revokeWatches ends the grants to the neighbors that next removes, for the rest of the epoch.
func (g *group) revokeWatches(next *Config) {
	for i := range g.watches {
		if w := &g.watches[i]; next.removes(w.neighbor.ID) {
			w.revoked = true
		}
	}
}

// watchReport returns Health.Suspects and Health.Fenced.
func (g *group) watchReport() (suspects, fenced []ID) {
	for _, w := range g.watches {
		if w.given == 0 {
			continue
		}
		end := max(w.given, w.graceEnd)

		// Suspicion begins a heartbeat early, so that the voters can agree while the grant runs out.
		// This node may have become busy since the grant, and have yet to read the next request.
		if g.passed(end - g.lease().watchBeat() + timing.Slack(g.load.Delay, 0)) {
			suspects = append(suspects, w.neighbor.ID)
		}
		if w.revoked && g.passed(end) {
			fenced = append(fenced, w.neighbor.ID)
		}
	}
	return suspects, fenced
}

// suspected reports whether a voter's short lease is about to end.
func (g *group) suspected(id ID) bool {
	return g.watchersList(id, func(h *Health) []ID { return h.Suspects })
}

// fenced reports whether a voter's short lease has ended, and cannot be renewed in this epoch.
func (g *group) fenced(id ID) bool {
	return g.watchersList(id, func(h *Health) []ID { return h.Fenced })
}

// watchersList reports whether enough of a voter's watchers have it in a list of their health.
func (g *group) watchersList(id ID, list func(*Health) []ID) bool {
	watchers, watched := g.watchersOf(id)
	if !watched {
		return false
	}
	count := 0
	for _, watcher := range watchers {
		h := g.currentHealth(g.config.Member(watcher))
		if h != nil && slices.Contains(list(h), id) {
			count++
		}
	}
	return count >= watchersToFence
}

// sendWatchBeats sends the neighbors their extra heartbeats, if those are due.
func (g *group) sendWatchBeats() {
	if len(g.watches) == 0 || !g.passed(g.nextWatchBeat) {
		return
	}
	g.endGraceIfSettled()
	for _, w := range g.watches {
		if p := g.peer(w.neighbor.ID); p != nil {
			g.sendHeartbeat(p)
		}
	}
	g.nextWatchBeat = towardTick(g.now, g.lease().watchBeat())
	g.wakeAt(g.nextWatchBeat)
}
