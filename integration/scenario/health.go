package scenario

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/testcluster"
)

// agreeWithin is how long the members may take to agree after a change.
const agreeWithin = 10 * time.Second

// settleTime is the minimum time from a change until the cluster counts as healthy. Until then,
// delayed messages can hold up later ones on the same connection. A connection that is held up
// for longer is down.
const settleTime = time.Second

// mergeTime is how long reconnected members may take to hand each other the counters that they
// kept meanwhile.
const mergeTime = 500 * time.Millisecond

// health is the runner's outside view of the cluster: which faults the scenario has injected,
// and whether the members agree. run.mu guards it.
type health struct {
	run   *run
	began time.Time // when the first node started
	periods
	// planned is set if owners have joined or left during an exact period, and the cluster is
	// not healthy again yet.
	planned bool
	// changing counts the steps in progress that start or stop nodes.
	changing int
	// The current network faults. late is set if the delay can make a check miss its deadline.
	cut, lossy, late bool
	slow             map[string]bool
	throttled        map[*testcluster.Node]bool // by process, since it ends with the process
	// lastCut and lastDelayed are when the runner last saw a split, and a fault that makes answers late.
	lastCut, lastDelayed time.Time
	// intact identifies a period that began with a healthy cluster and has had no fault but
	// throttling. It is 0 outside such a period.
	intact int
	// stepped is when a wall clock was first stepped; zero if none was.
	stepped time.Time
	// kills counts the nodes that were killed.
	kills int
	// lastHealthy is when the last healthy period ended.
	lastHealthy time.Time
	// changed is the time of the last fault, repair or membership change.
	changed time.Time
	// recoveredAt is when all nodes became ready and connected again, although counters may
	// still have to be merged. It is zero unless the cluster is in that state.
	recoveredAt time.Time
	// agreeBy is the deadline for the members to agree. It is zero if they already agree or
	// cannot be expected to.
	agreeBy time.Time
}

// periods records which kinds of period the cluster is in. They determine which invariants
// apply.
//
// The cluster is stable while all members agree on the owners and no node starts, leaves or exits,
// so each key has one owner. Cuts, pauses and other crashes do not end that. It is healthy while,
// in addition, all owners run and are connected, and the network has no faults.
//
// An exact period lasts from when the cluster is healthy until the next fault. Owners may join
// and leave during it, because they hand off their counters.
//
// In a bounded period only usage in flight can be lost, so the excess is bounded. It begins when
// the cluster is healthy, and cuts and crashes do not end it.
type periods struct {
	healthyPeriod, exactPeriod int // the numbers of the latest healthy and exact periods
	boundedPeriod              int // the number of the current bounded period, or 0
	stable, healthy, exact     bool
}

// noteChange records a fault or its repair. startOrLeave is set if a node starts or leaves
// instead. The caller holds run.mu.
func (h *health) noteChange(startOrLeave bool) {
	h.intact = 0
	if startOrLeave {
		h.stable = false
	}
	planned := startOrLeave && h.exact
	if startOrLeave != h.planned && !planned {
		h.boundedPeriod = 0 // a party to a handoff may have been unreachable
	}
	h.planned = planned
	h.exact = h.planned
	h.changed = time.Now()
	if h.healthy {
		h.healthy = false
		h.lastHealthy = h.changed
	}
	h.agreeBy = time.Time{}
	if !h.mayDisagree() {
		h.agreeBy = h.changed.Add(agreeWithin)
	}
}

// skew returns how far apart two nodes' window clocks can be at now. Each follows a stepped wall
// clock by a thousandth of the time since the step.
func (h *health) skew(now time.Time) time.Duration {
	if h.stepped.IsZero() {
		return 0
	}
	return 2 * now.Sub(h.stepped) / 1000
}

// mayDisagree reports whether a fault or change can keep the members from agreeing.
func (h *health) mayDisagree() bool {
	return h.cut || h.lossy || len(h.slow) > 0 || h.changing > 0 || h.anyMember(func(m *member) bool {
		return m.state == paused || h.isThrottled(m)
	})
}

// faulty reports whether checks can be expected to fail: the network is bad,
// or the owner of some keys is dead.
func (h *health) faulty() bool {
	return h.mayDisagree() || h.late || h.anyMember(func(m *member) bool { return m.leftUnnoticed || m.down() })
}

// noteFaults updates lastCut and lastDelayed.
func (h *health) noteFaults(now time.Time) {
	if h.cut {
		h.lastCut = now
	}
	if h.lossy || h.late || len(h.slow) > 0 || h.anyMember(h.isThrottled) {
		h.lastDelayed = now
	}
}

func (h *health) isThrottled(m *member) bool { return m.state == running && h.throttled[m.node] }

func (h *health) anyMember(is func(*member) bool) bool {
	return slices.ContainsFunc(h.run.names, func(name string) bool { return is(h.run.members[name]) })
}

// exactSince returns the number of the exact period that has lasted since began, or 0.
func (h *health) exactSince(began periods) int {
	if began.exact && h.exact && began.exactPeriod == h.exactPeriod {
		return h.exactPeriod
	}
	return 0
}

// update inspects the members and advances the periods. It returns an error if I13 is violated:
// after a change has ended, all members must agree on the owners and the digest within
// agreeWithin, and keep agreeing on the owners.
func (h *health) update(now time.Time) error {
	h.noteFaults(now)
	if h.changing > 0 {
		return nil
	}
	differ := h.disagreement()
	switch {
	case differ != "" && h.stable:
		return errors.New("I13: the members have agreed, and do so no longer: " + differ)
	case differ != "" && !h.agreeBy.IsZero() && now.After(h.agreeBy):
		return fmt.Errorf("I13: the members do not agree within %v of the last change: %s", agreeWithin, differ)
	case differ != "":
		return nil
	}
	h.agreeBy = time.Time{}
	departed := h.completeExits() && !h.anyMember(h.stillLeaving)
	h.stable = departed && (h.stable || !h.anyMember(h.stillStarting))
	if h.healthy || h.faulty() || now.Sub(h.changed) < settleTime || !h.connected() {
		h.recoveredAt = time.Time{}
		return nil
	}
	if h.recoveredAt.IsZero() {
		h.recoveredAt = now
	}
	if now.Sub(h.recoveredAt) >= mergeTime {
		h.healthy = true
		h.healthyPeriod++
		h.intact = cmp.Or(h.intact, h.healthyPeriod)
		h.planned = false
		if !h.exact {
			h.exact = true
			h.exactPeriod++
		}
		if h.boundedPeriod == 0 {
			h.boundedPeriod = h.healthyPeriod
		}
	}
	return nil
}

// stillLeaving reports whether m has no disk, has left unnoticed, and is still on some node's ring.
// As after a kill, the nodes drop it once they find that it has exited, but not all at the same instant.
func (h *health) stillLeaving(m *member) bool {
	exited := m.state == stopped && m.leftUnnoticed && !h.run.cluster.Disks
	return exited && h.anyMember(m.listedBy)
}

// stillStarting reports whether m is on some node's ring only through the entry of its previous
// process. The nodes may drop that entry before they hear of the new one.
func (h *health) stillStarting(m *member) bool {
	if m.state != running {
		return false
	}
	incarnation := m.statusAt(m).Incarnation
	return slices.ContainsFunc(h.run.running(), func(other *member) bool {
		status := m.statusAt(other)
		announced := status.Incarnation == incarnation && status.State == cluster.StateActive
		return other.options.Label == m.options.Label && status.Placed && !announced
	})
}

// statusAt returns what other knows of m, which may be nothing.
func (m *member) statusAt(other *member) cluster.MemberStatus {
	for _, status := range other.node.Members() {
		if status.ID == m.name {
			return status
		}
	}
	return cluster.MemberStatus{}
}

// disagreement describes how a running member's view is wrong, or returns "". Each must list the
// owners that the scenario expects, and have the same digest as the rest of its cluster.
func (h *health) disagreement() string {
	owners := make(map[string][]string) // by label
	for _, name := range slices.Sorted(slices.Values(h.run.names)) {
		if m := h.run.members[name]; m.placed() && !m.placeUncertain(m.options.Label) {
			owners[m.options.Label] = append(owners[m.options.Label], name)
		}
	}
	digests := make(map[string]uint64)
	for _, name := range h.run.names {
		m := h.run.members[name]
		if m.state == killed || m.state == stopped {
			continue
		}
		var known []string
		for _, status := range m.node.Members() {
			listed := h.run.members[status.ID]
			if status.Placed && (listed == nil || !listed.placeUncertain(m.options.Label)) {
				known = append(known, status.ID)
			}
		}
		if want := owners[m.options.Label]; !slices.Equal(known, want) {
			return fmt.Sprintf("%s knows the owners [%s], and should know [%s]", name, strings.Join(known, " "), strings.Join(want, " "))
		}
		if h.stable {
			continue // the ring also changes when a member is slow, so oneOwner checks it from now on
		}
		mine := m.node.Digest()
		if others, ok := digests[m.options.Label]; ok && others != mine {
			return fmt.Sprintf("%s has the digest %016x, others %016x", name, mine, others)
		}
		digests[m.options.Label] = mine
	}
	return ""
}

// connected reports whether every running node is settled and reaches every owner.
func (h *health) connected() bool {
	for _, m := range h.run.running() {
		if !m.settled() {
			return false
		}
		for _, status := range m.node.Members() {
			if status.Placed && !status.Reachable {
				return false
			}
		}
	}
	return true
}

// anyOwnerRests reports whether a running node knows of an owner that has no partitions.
func (h *health) anyOwnerRests() bool {
	rests := func(status cluster.MemberStatus) bool { return status.Placed && status.Owned == 0 }
	return slices.ContainsFunc(h.run.running(), func(m *member) bool { return slices.ContainsFunc(m.node.Members(), rests) })
}
