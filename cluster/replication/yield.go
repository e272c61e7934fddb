package replication

import (
	"context"
	"slices"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/cluster/ownership"
)

// A node without a disk yields to the owners that store durable counts; see ownership.Machine.Yielded.
// It then replaces its machine by one that knows no cluster, and follows the owners as a client does.
// When they are gone, that machine joins or founds a cluster as a new member.

// restartWait is how long a client waits for an owner that has stopped in order. A mirror waits as long.
const restartWait = ownership.RestartWait

// resumption is why a node that had yielded is a member again.
type resumption uint8

const (
	notResumed resumption = iota
	// invited means that a node wants it as its mirror.
	invited
	// waitedOut means that its vacancy has opened.
	waitedOut
)

// vacancy decides for how long a client waits for owners with durable counts. Until it opens, the client follows
// no other cluster: that one would count every key from zero. A node that has yielded then owns keys again.
type vacancy struct {
	evictAfter time.Duration
	// yielded is set if the node has the client role because it has no disk.
	yielded bool
	// owners are the members for which the node waits, and cluster is their clusterID, or 0.
	owners  []string
	cluster uint64
	// missing is set while none of them answers, and missingSince says since when.
	missing      bool
	missingSince ownership.Time
	// declared is set once a node that can know has said that no durable count is left.
	declared bool
	// invited is set once a node has asked for this one as its mirror.
	invited bool
}

// isWaiting reports whether there are owners to wait for.
func (v *vacancy) isWaiting() bool { return v.yielded || len(v.owners) > 0 }

// end forgets the owners.
func (v *vacancy) end() { *v = vacancy{evictAfter: v.evictAfter} }

// noteAnswer records the answer of the named owner. It reports whether the client may follow that owner.
func (v *vacancy) noteAnswer(name string, a *answer) (follow bool) {
	v.invited = v.invited || (a.Invites && v.yielded)
	known := slices.Contains(v.owners, name)
	switch {
	case a.Vacant:
		// A stranger knows nothing of the counts. It may be a new instance that has found the owners down.
		// A node in the same cluster is no stranger: it has taken over from the owners, with their mirror's counters.
		canKnow := known || a.WaitedOut || (v.cluster != 0 && a.Cluster == v.cluster)
		v.declared = v.declared || canKnow
		return v.declared || !v.isWaiting()
	case len(a.Owners) > 0:
		v.owners = a.Owners
		v.cluster = a.Cluster
		v.missing = false
	case known:
		v.missing = false // it has no majority, but its disk is there
	}
	return true
}

// beginRound is called before the owners are asked. They count as missing until one answers.
func (v *vacancy) beginRound(now ownership.Time) {
	if !v.missing {
		v.missing = true
		v.missingSince = now
	}
}

// isOpen reports whether the wait is over. announced are the owners that have neither
// left nor been evicted.
func (v *vacancy) isOpen(now ownership.Time, announced []string) bool {
	wait := min(restartWait, v.evictAfter)
	if slices.ContainsFunc(v.owners, func(name string) bool { return slices.Contains(announced, name) }) {
		wait = v.evictAfter
	}
	return v.declared || (v.missing && now-v.missingSince >= wait)
}

// yieldIfDueLocked takes the client role once the machine has handed everything off.
func (d *Driver) yieldIfDueLocked() {
	v := d.view.Load()
	if v.Settings == nil || !d.machine.Yielded() {
		return
	}

	c := d.authorityLocked().Config(ownership.Primary)
	var owners []string
	for _, m := range c.Members {
		if m.Status != ownership.Left && !m.Diskless() {
			owners = append(owners, m.Name)
		}
	}
	slices.Sort(owners)
	d.yieldLocked(owners, clusterID(c.Chain))
}

// mustAwaitDisksLocked reports whether a node that finds no cluster must not found one, because other nodes
// without a disk are waiting for their owners, or this one was until it was invited. A new cluster would admit
// every conserved limit again.
func (d *Driver) mustAwaitDisksLocked(v *cluster.View) bool {
	if d.disk.store != nil || v.Settings == nil || d.follower.resumedBy == waitedOut {
		return false
	}
	return v.HasYielded || d.follower.resumedBy == invited
}

// awaitDisksLocked yields to the owners in the placement that do not answer.
func (d *Driver) awaitDisksLocked(v *cluster.View) {
	owners := slices.DeleteFunc(slices.Clone(v.Holders), v.Reaches)
	slices.Sort(owners)
	if len(owners) > 0 {
		d.rings.assign(d.rings.build(owners))
	}
	d.yieldLocked(owners, 0)
}

// yieldLocked takes the client role. cluster is the clusterID of the owners, or 0.
func (d *Driver) yieldLocked(owners []string, clusterID uint64) {
	d.log.Info("this node has no data directory and other members store durable counts, so it takes the client role: "+
		"it owns no keys, and forwards its checks to them", "owners", owners)

	d.yielded = true
	d.activeSince = 0
	d.follower.noteYieldLocked()
	d.replaceMachineLocked()
	d.view.Load().Settings.SetRole(cluster.RoleClient)

	wait := &vacancy{evictAfter: d.timing.EvictAfter, yielded: true, owners: owners, cluster: clusterID}
	d.running.Go(func() {
		if why := d.follower.run(wait); why != notResumed {
			d.update(func() { d.resumeLocked(why) })
		}
	})
}

// replaceMachineLocked makes the node a stranger to every cluster. It takes a new ID, because it forgets its votes.
func (d *Driver) replaceMachineLocked() {
	d.probes.closeLocked()
	d.exits.closeLocked()
	d.events = nil
	d.clockSync.syncClient(d.view.Load())

	d.self.ID = d.newMemberID()
	d.machine = d.machine.Anew(d.now(), d.self.ID)
	d.peers.forgetAllLocked()
	d.postLocked(ownership.Tick{})
	for len(d.events) > 0 { // publishing the empty configuration can queue another
		d.runLocked()
		d.publishIfStaleLocked()
	}
}

// resumeLocked takes the owner role again.
func (d *Driver) resumeLocked(why resumption) {
	if why == invited {
		d.log.Info("one node has the only copy of the counters, so this node leaves the client role to keep a second one")
	} else {
		d.log.Warn("no member that stores durable counts is left, so this node owns keys again; " +
			"if those members had quotas, their checks are refused until one returns")
		d.rings.assign(nil)
	}
	d.yielded = false
	d.follower.noteResumptionLocked(why)
	d.view.Load().Settings.SetRole(cluster.RoleOwner)
}

// AwaitYield waits until the members without a disk have handed their keys to those with one, if they
// are to. The error is ctx's.
func (d *Driver) AwaitYield(ctx context.Context) error {
	return d.await(ctx, func() bool { return d.machine == nil || !d.machine.AwaitsYield() })
}
