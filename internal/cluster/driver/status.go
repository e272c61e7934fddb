package driver

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/murmurate/murmurate/internal/cluster/base"
	"github.com/murmurate/murmurate/internal/cluster/ownership"
)

// reporter is what the driver has logged so far.
type reporter struct {
	// leaseLost is set from a warning about the lease until the node has one again.
	hadLease, leaseLost bool
	cutOffReported      bool
	cloneReported       bool
	// Partitions since the last report: those handed off, and those opened without a copy.
	handedOff, reopened int
	// progressAt is when a partition last changed its role or counters.
	progressAt ownership.Time
}

// Settled reports whether this node is a voter with a lease, and owns all its partitions.
func (d *Driver) Settled() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.settled()
}

func (d *Driver) settled() bool {
	if d.machine == nil {
		v := d.view.Load()
		return v != nil && v.Role == base.RoleClient
	}
	r := d.authority()
	if r.Departure() != ownership.Staying || d.stoodDown(r) {
		return true
	}
	p := d.machine.Progress()
	return p.Recovered && p.Incoming == 0 && (r.leased(d.now()) || d.o.Replicas == nil)
}

// Settle waits until the node is settled. The error is ctx's.
func (d *Driver) Settle(ctx context.Context) error { return d.await(ctx, d.settled) }

// joinWait is how long after its start a node without a lease counts as joining, not as cut off.
const joinWait = 5 * time.Second

// joining reports whether the node has had no lease yet, and may still be finding its peers.
func (d *Driver) joining() bool {
	return !d.hadLease && !d.leaseLost && d.now() < d.activeSince+joinWait
}

// Trouble says why some keys are not counted where they belong or by their whole limits,
// as far as this node has a part in that. It is empty if all is well.
func (d *Driver) Trouble() string {
	d.mu.Lock()
	defer d.mu.Unlock()
	if !d.active() {
		return ""
	}
	r := d.authority()
	p := d.machine.Progress()
	now := d.now()
	for name, l := range d.links {
		if l.clone && l.peer.Reachable() {
			return fmt.Sprintf("%s and this node run on copies of one data directory; stop the one that started later, and give it an empty directory", name)
		}
	}
	switch me := r.Config(ownership.Primary).Member(d.self.ID); {
	case me != nil && me.Instance > d.self.Instance:
		return fmt.Sprintf("%s has taken this node's place with a copy of its data directory; stop it if it still runs, and restart this node", me.Name)
	case d.stoodDown(r):
		return "this node cannot write to its data directory, so it forwards all checks to the other members; " +
			"free space or repair the disk, and it takes its keys back"
	case d.joining() && len(p.Unreachable) > 0:
		return "connecting to the other members (" + strings.Join(p.Unreachable, ", ") + ")"
	case !r.HasLease(ownership.Primary, now) && len(p.Unreachable) > 0:
		effect := "this node admits only its share of each limit, and refuses quotas"
		if r.HasLease(ownership.Provisional, now) {
			effect = "this side admits `on_cut: available` limits in full, reduces `on_cut: conserve` limits, and refuses quotas"
		}
		advice := fmt.Sprintf("if they are gone for good, run `murmurate members evict %s --force`", p.Unreachable[0])
		if len(p.Unreachable) > 1 {
			advice += ", and then evict the others too"
		}
		return fmt.Sprintf("cut off from most members (%s): %s; %s", strings.Join(p.Unreachable, ", "), effect, advice)
	case d.diskState == ownership.DiskBroken && !r.Config(ownership.Primary).Lone():
		return "this node cannot write to its data directory, and keeps its keys until a majority of the members can take them; " +
			"quotas that it stores are refused; free space or repair the disk"
	case !p.Recovered || !r.leased(now):
		return "waiting for the members to agree on a configuration"
	case p.Incoming > 0:
		return "waiting for the counters of this node's keys"
	case p.Outgoing > 0:
		return "handing counters to their new owners"
	case p.Unsynced > 0:
		return "copying counters to their standbys"
	case p.Returning:
		return "waiting for a member that was down to reconcile its usage"
	case p.Gaps > 0:
		down := names(r.Config(ownership.Primary), ownership.Down)
		if len(down) == 0 {
			return "merging the counters of members that were down"
		}
		return fmt.Sprintf("%d partitions refuse quotas or `on_cut: conserve` limits, because a down member (%s) may have their counts; "+
			"restart it or restore its connection, or if it is gone for good, run `murmurate members evict %s`",
			p.Gaps, strings.Join(down, ", "), down[0])
	}
	return ""
}

func names(c *ownership.Config, s ownership.Status) (list []string) {
	for _, m := range c.Members {
		if m.Status == s {
			list = append(list, m.Name)
		}
	}
	slices.Sort(list)
	return list
}

// reportConfig logs how the members have changed.
func (d *Driver) reportConfig(previous, next *routing) {
	if c := next.Config(ownership.Provisional); c != nil && previous.Config(ownership.Provisional) == nil {
		d.log.Warn("no majority has returned; the nodes on this side now admit `on_cut: available` limits in full", "nodes", names(c, ownership.Active))
	}
	before := previous.Config(ownership.Primary)
	after := next.Config(ownership.Primary)
	if before == after {
		return
	}
	d.log.Debug("members agreed on a new epoch", "epoch", after.Epoch, "lease", after.Lease)
	self := d.view.Load().Self
	earlierRun := func(m ownership.Member) bool { return m.Name == self && m.ID != d.self.ID }
	for _, m := range after.Members {
		switch old := before.Member(m.ID); {
		case old != nil && old.Status == m.Status, earlierRun(m):
		case m.Instance == 0: // a placeholder for a node that has yet to join
		case m.Status == ownership.Down && m.ID == d.self.ID && next.Departure() != ownership.Staying:
			d.log.Warn("the other members have marked this node as down while it leaves")
		case m.Status == ownership.Down && m.ID == d.self.ID && d.diskState == ownership.DiskBroken:
			d.log.Warn("the other members have taken over this node's keys; it forwards all checks until its data directory can be written")
		case m.Status == ownership.Down && m.Escrow == 0 && m.ID != d.self.ID:
			d.log.Warn("member is down; the others take over its keys", "member", m.Name)
		case m.Status == ownership.Down && m.ID == d.self.ID:
			d.log.Warn("the other members have marked this node as down; rejoining")
		case m.Status == ownership.Down:
			d.log.Warn("member is down; the others take over its keys, and reserve its share of `on_cut: conserve` limits until it returns or is evicted",
				"member", m.Name, "evict_after", d.timing.EvictAfter)
		case m.Status == ownership.Leaving:
			d.log.Info("member hands off its keys, because it is stopping or much slower than the others", "member", m.Name)
		case m.Status == ownership.Active && old != nil && old.Status == ownership.Leaving:
			d.log.Info("member takes its keys back", "member", m.Name)
		case m.Status == ownership.Active:
			d.log.Info("member joined", "member", m.Name, "zone", m.Zone)
		case m.Status == ownership.Left:
			d.log.Info("member left", "member", m.Name)
		}
	}
	var exited []string
	for _, m := range before.Members {
		returned := slices.ContainsFunc(after.Members, func(o ownership.Member) bool { return o.Name == m.Name })
		switch {
		case m.Status == ownership.Left || after.Member(m.ID) != nil || earlierRun(m):
		case d.exits.proven[m.ID]:
			d.log.Info("member exited without a handoff, and was evicted", "member", m.Name)
			exited = append(exited, m.Name)
		case m.Status != ownership.Down:
		case !returned:
			d.log.Warn("member evicted; counters that only it had start from zero", "member", m.Name)
		case m.Instance != 0:
			d.log.Warn("member returned without its data; counters that only it had start from zero", "member", m.Name)
		}
	}
	if len(exited) > 1 {
		d.log.Warn("several members exited together; counters that only they had start from zero", "members", exited)
	}
}

// reportAfter is how long partitions must have been at rest before their moves are logged.
const reportAfter = 250 * time.Millisecond

func (d *Driver) reportMoves() {
	if d.handedOff > 0 {
		d.log.Info("counters handed off", "partitions", d.handedOff)
	}
	if d.reopened > 0 {
		d.log.Warn("took over partitions that have no reachable replica; their counts are unknown", "partitions", d.reopened)
	}
	d.handedOff = 0
	d.reopened = 0
}

func (d *Driver) reportLease(r *routing) {
	has := r.HasLease(ownership.Primary, d.now())
	switch {
	case has:
		d.leaseLost = false
	case d.hadLease && r.Departure() == ownership.Staying:
		d.leaseLost = true
	}
	d.hadLease = has

	// A lease also lapses for a moment when the members change. Checks wait for that to end.
	cutOff := d.leaseLost && r.CutOffAt() != ownership.Never
	switch {
	case cutOff && !d.cutOffReported:
		d.cutOffReported = true
		d.log.Warn("this node has lost contact with a majority of the members; limits are reduced to its share")
	case has && d.cutOffReported:
		d.cutOffReported = false
		d.log.Info("this node reaches a majority of the members again")
	}
}

func (d *Driver) reportClone(address string) {
	if !d.cloneReported {
		d.cloneReported = true
		d.log.Error("another node runs on a copy of this node's data directory; stop the one that started later, and give it an empty directory", "address", address)
	}
}
