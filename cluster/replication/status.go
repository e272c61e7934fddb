package replication

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/cluster/ownership"
)

// Settled reports whether this node is a voter with a lease, and has the counts of all its partitions. A node
// that expects no partitions is settled too: a client, a leaving node, or one that has stood down.
func (d *Driver) Settled() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.settledLocked()
}

func (d *Driver) settledLocked() bool {
	if d.machine == nil || d.yielded {
		v := d.view.Load()
		return v != nil && v.Role == cluster.RoleClient
	}
	r := d.authorityLocked()
	if r.Departure() != ownership.Staying || d.disk.stoodDownLocked(r) {
		return true
	}
	p := d.machine.Progress()
	return p.Recovered && p.Incoming == 0 && !p.Merging && (r.leased(d.now()) || d.o.Replicas == nil)
}

// Settle waits until the node is settled. The error is ctx's.
func (d *Driver) Settle(ctx context.Context) error { return d.await(ctx, d.settledLocked) }

// Missing names the absent members without which the cluster refuses quotas.
func (d *Driver) Missing() []string {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.machine == nil {
		return nil
	}
	return d.machine.Progress().Missing
}

// joinWait is how long after its start a node without a lease counts as joining, not as cut off.
const joinWait = 5 * time.Second

// joiningLocked reports whether the node has had no lease yet, and may still be finding its peers.
func (d *Driver) joiningLocked() bool {
	return !d.reporter.hadLease && !d.reporter.leaseLost && d.now() < d.activeSince+joinWait
}

// Trouble describes why some keys are not counted at their owner or with their whole limit, as far as
// this node is involved. It is empty if there is no problem.
func (d *Driver) Trouble() string {
	d.mu.Lock()
	defer d.mu.Unlock()
	if !d.activeLocked() {
		return ""
	}

	r := d.authorityLocked()
	p := d.machine.Progress()
	now := d.now()
	for name, l := range d.peers.links {
		if l.clone && l.peer.Reachable() {
			return fmt.Sprintf("%s and this node run on copies of one data directory; stop the one that started later, and give it an empty directory", name)
		}
	}

	me := r.Config(ownership.Primary).Member(d.self.ID)
	switch {
	case me != nil && me.Instance > d.self.Instance:
		return fmt.Sprintf("%s has taken this node's place with a copy of its data directory; stop it if it still runs, and restart this node", me.Name)
	case d.awaitsSeeds(r):
		return describeNewcomer(d.view.Load(), r)
	case d.disk.stoodDownLocked(r):
		return "this node cannot write to its data directory, so it forwards all checks to the other members; " +
			"free space or repair the disk, and it takes its keys back"
	case d.joiningLocked() && len(p.Unreachable) > 0:
		return "connecting to the other members (" + strings.Join(p.Unreachable, ", ") + ")"
	case !r.HasLease(ownership.Primary, now) && len(p.Unreachable) > 0:
		effect := "this node admits only its share of each limit, and refuses quotas"
		if r.HasLease(ownership.Provisional, now) {
			effect = "this side admits `on_cut: available` limits in full, reduces `on_cut: conserve` limits, and refuses quotas"
		}
		if link := d.brokenLinkLocked(); link != "" {
			return fmt.Sprintf("this node has no majority, and refuses the quotas of the members that it does not reach (%s); %s",
				strings.Join(p.Unreachable, ", "), link)
		}
		advice := d.peers.cutOffAdviceLocked(p.Unreachable)
		return fmt.Sprintf("cut off from most members (%s): %s; %s", strings.Join(p.Unreachable, ", "), effect, advice)
	case d.disk.health == ownership.DiskBroken && !r.Config(ownership.Primary).Lone():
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
		return describeGaps(r.Config(ownership.Primary), p.Gaps)
	}
	return ""
}

// describeGaps says what some partitions with a gap wait for, and how to end the wait.
func describeGaps(c *ownership.Config, partitions int) string {
	down := slices.Compact(names(c, ownership.Down))
	if len(down) == 0 {
		return "merging the counters of members that were down"
	}

	name := down[0]
	remedy := "restart it or restore its connection"
	for _, active := range names(c, ownership.Active) {
		if slices.Contains(down, active) {
			name = active
			remedy = "the node that is now called " + name + " has another data directory, so check that its volume is mounted and restart it"
			break
		}
	}
	return fmt.Sprintf("%d partitions refuse quotas or `on_cut: conserve` limits, because a down member (%s) may have their counts; "+
		"%s; if its data is gone for good, run `murmurate members evict %s`, which starts those quotas from zero, and restore a backup",
		partitions, strings.Join(down, ", "), remedy, name)
}

// names returns the sorted names of the members that have a status.
func names(c *ownership.Config, s ownership.Status) (list []string) {
	for _, m := range c.Members {
		if m.Status == s {
			list = append(list, m.Name)
		}
	}
	slices.Sort(list)
	return list
}

// BrokenLink says what to do about a member that the others reach and this node does not, or returns "".
func (d *Driver) BrokenLink() string {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.brokenLinkLocked()
}

func (d *Driver) brokenLinkLocked() string {
	if d.machine == nil {
		return ""
	}
	links := d.machine.BrokenLinks()
	if len(links) == 0 {
		return ""
	}
	return fmt.Sprintf("the link between %s and %s is broken, although %s reaches both: "+
		"allow TCP connections to the peer port (cluster.peer) between the two, in both directions", d.view.Load().Self, links[0].To, links[0].Witness)
}

// cutOffAdviceLocked says what to do about the missing members that keep this node from a majority.
func (ps *peers) cutOffAdviceLocked(missing []string) string {
	for _, name := range missing {
		// The network may fail in one direction only. Evicting a member that runs would split the cluster.
		if l := ps.links[name]; l != nil && l.peer.Reachable() {
			return name + " still answers this node, so check that it can connect to this node's peer port (cluster.peer)"
		}
	}
	advice := fmt.Sprintf("if they are gone for good, run `murmurate members evict %s --force`", missing[0])
	if len(missing) > 1 {
		advice += ", and then evict the others too"
	}
	return advice
}

// ClockSkew says which wall clocks are wrong. It is empty if none is known to be.
func (d *Driver) ClockSkew() string {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.clockSync.report
}
