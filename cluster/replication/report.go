package replication

import (
	"slices"
	"time"

	"github.com/murmurate/murmurate/cluster/ownership"
)

// reporter logs the changes of the cluster, each once.
type reporter struct {
	*env
	peers *peers
	disk  *disk

	// hadLease says whether the node had a lease at the last publication. leaseLost is set from when
	// a node that is not leaving loses its lease until it has one again.
	hadLease, leaseLost bool
	cutOffReported      bool
	// Partitions since the last report: those handed off, and those opened without a copy.
	handedOff, reopened int
}

// reportConfigLocked logs how the members have changed.
func (rep *reporter) reportConfigLocked(previous, next *routing, evictAfter time.Duration) {
	if c := next.Config(ownership.Provisional); c != nil && previous.Config(ownership.Provisional) == nil {
		rep.log.Warn("no majority has returned; the nodes on this side now admit `on_cut: available` limits in full", "nodes", names(c, ownership.Active))
	}
	before := previous.Config(ownership.Primary)
	after := next.Config(ownership.Primary)
	if before == after || !next.inCluster() {
		return
	}
	rep.log.Debug("members agreed on a new epoch", "epoch", after.Epoch, "lease", after.Lease)
	rep.reportStatusesLocked(before, next, evictAfter)
	rep.reportEvictionsLocked(before, after)
}

// isEarlierRunLocked reports whether m is a former member that had this node's name.
func (rep *reporter) isEarlierRunLocked(m ownership.Member) bool {
	return m.Name == rep.view.Load().Self && m.ID != rep.self.ID
}

// reportStatusesLocked logs the members that are new, or whose status has changed.
func (rep *reporter) reportStatusesLocked(before *ownership.Config, next *routing, evictAfter time.Duration) {
	for _, m := range next.Config(ownership.Primary).Members {
		old := before.Member(m.ID)
		unchanged := old != nil && old.Status == m.Status
		switch {
		case unchanged, rep.isEarlierRunLocked(m):
		case m.Instance == 0: // a placeholder for a node that has yet to join
		case m.Status == ownership.Down && m.ID == rep.self.ID && next.Departure() != ownership.Staying:
			rep.log.Warn("the other members have marked this node as down while it leaves")
		case m.Status == ownership.Down && m.ID == rep.self.ID && rep.disk.health == ownership.DiskBroken:
			rep.log.Warn("the other members have taken over this node's keys; it forwards all checks until its data directory can be written")
		case m.Status == ownership.Down && m.Escrow == 0 && m.ID != rep.self.ID:
			rep.log.Warn("member is down; the others take over its keys", "member", m.Name)
		case m.Status == ownership.Down && m.ID == rep.self.ID:
			rep.log.Warn("the other members have marked this node as down; rejoining")
		case m.Status == ownership.Down:
			rep.log.Warn("member is down; the others take over its keys, and reserve its share of `on_cut: conserve` limits until it returns or is evicted",
				"member", m.Name, "evict_after", evictAfter)
		case m.Status == ownership.Leaving:
			rep.log.Info("member hands off its keys, because it is stopping, is much slower than the others, or is taking the client role", "member", m.Name)
		case m.Status == ownership.Active && old != nil && old.Status == ownership.Leaving:
			rep.log.Info("member takes its keys back", "member", m.Name)
		case m.Status == ownership.Active:
			rep.log.Info("member joined", "member", m.Name, "zone", m.Zone)
		case m.Status == ownership.Left:
			rep.log.Info("member left", "member", m.Name)
		}
	}
}

// reportEvictionsLocked logs the members that a new configuration has dropped although they did not leave.
func (rep *reporter) reportEvictionsLocked(before, after *ownership.Config) {
	var exited []string
	for _, m := range before.Members {
		returned := slices.ContainsFunc(after.Members, func(o ownership.Member) bool { return o.Name == m.Name })
		switch {
		case m.Status == ownership.Left || after.Member(m.ID) != nil || rep.isEarlierRunLocked(m):
		case rep.peers.exited[m.ID]:
			rep.log.Info("member exited without a handoff, and was evicted", "member", m.Name)
			exited = append(exited, m.Name)
		case m.Status != ownership.Down:
		case !returned:
			rep.log.Warn("member evicted; counters that only it had start from zero", "member", m.Name)
		case m.Instance != 0:
			rep.log.Warn("member returned without its data; counters that only it had start from zero", "member", m.Name)
		}
	}

	if len(exited) > 1 {
		rep.log.Warn("several members exited together; counters that only they had start from zero", "members", exited)
	}
}

// reportAfter is how long partitions must have been at rest before their moves are logged.
const reportAfter = 250 * time.Millisecond

// noteHandoffLocked counts a partition that this node hands off.
func (rep *reporter) noteHandoffLocked() { rep.handedOff++ }

// noteReopenedLocked counts a partition that this node opens without a copy.
func (rep *reporter) noteReopenedLocked() { rep.reopened++ }

// hasMovesLocked reports whether reportMovesLocked has anything to log.
func (rep *reporter) hasMovesLocked() bool { return rep.handedOff+rep.reopened > 0 }

func (rep *reporter) reportMovesLocked() {
	if rep.handedOff > 0 {
		rep.log.Info("counters handed off", "partitions", rep.handedOff)
	}
	if rep.reopened > 0 {
		rep.log.Warn("took over partitions that have no reachable replica; their counts are unknown", "partitions", rep.reopened)
	}
	rep.handedOff = 0
	rep.reopened = 0
}

// reportLeaseLocked records whether the node has a lease, and logs when it loses or regains its majority.
func (rep *reporter) reportLeaseLocked(r *routing) {
	has := r.HasLease(ownership.Primary, rep.now())
	switch {
	case has:
		rep.leaseLost = false
	case !r.inCluster() || r.Yields():
		rep.leaseLost = false // it has given its lease up
	case rep.hadLease && r.Departure() == ownership.Staying:
		rep.leaseLost = true
	}

	rep.hadLease = has

	// A lease also lapses for a moment when the members change. Checks wait for that to end, so warn
	// only if the node reaches no quorum either.
	cutOff := rep.leaseLost && r.CutOffAt() != ownership.Never
	switch {
	case cutOff && !rep.cutOffReported:
		rep.cutOffReported = true
		rep.log.Warn("this node has lost contact with a majority of the members; limits are reduced to its share")
	case has && rep.cutOffReported:
		rep.cutOffReported = false
		rep.log.Info("this node reaches a majority of the members again")
	}
}

// reportOutdatedLocked logs that the data directory was behind in some partitions, if it was.
func (rep *reporter) reportOutdatedLocked(partitions int) {
	if partitions > 0 {
		rep.log.Warn("this node's data directory is older than another member's, whose counts replace its own; "+
			"either calls were in flight at a crash, or the directory was restored from a snapshot", "partitions", partitions)
	}
}
