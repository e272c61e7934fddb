package driver

import (
	"context"
	"slices"
	"time"

	"github.com/murmurate/murmurate/internal/cluster/clustertypes"
	"github.com/murmurate/murmurate/internal/cluster/ownership"
)

// A node without a disk yields to the owners that store durable counts; see ownership.Machine.Yielded.
// It then replaces its machine by one that knows no cluster, and follows the owners as a client does.
// When they are gone, that machine joins or founds a cluster as a new member.

// restartWait is how long an owner that has stopped in order may take to start again, before the
// nodes that yielded to it own keys themselves.
const restartWait = 30 * time.Second

// vacancy decides when a node that has yielded owns keys again. A node that started as a client has a nil
// vacancy, which never opens.
type vacancy struct {
	evictAfter time.Duration
	// owners are the members to which the node has yielded.
	owners []string
	// missing is set while none of them answers, and missingSince says since when.
	missing      bool
	missingSince ownership.Time
	// declared is set once one of them has said that no durable count is left.
	declared bool
}

// noteAnswer records the answer of the named owner.
func (v *vacancy) noteAnswer(name string, a *answer) {
	if v == nil {
		return
	}
	known := slices.Contains(v.owners, name)
	switch {
	case a.Vacant:
		// A stranger knows nothing of the counts. It may be a new instance that has found the owners down.
		v.declared = v.declared || known
	case len(a.Owners) > 0:
		v.owners = a.Owners
		v.missing = false
	case known:
		v.missing = false // it has no majority, but its disk is there
	}
}

// beginRound is called before the owners are asked. They count as missing until one answers.
func (v *vacancy) beginRound(now ownership.Time) {
	if v != nil && !v.missing {
		v.missing = true
		v.missingSince = now
	}
}

// isOpen reports whether the node is to own keys again. announced are the owners that have neither
// left nor been evicted.
func (v *vacancy) isOpen(now ownership.Time, announced []string) bool {
	if v == nil {
		return false
	}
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

	var owners []string
	for _, m := range d.authorityLocked().Config(ownership.Primary).Members {
		if m.Status != ownership.Left && !m.Diskless() {
			owners = append(owners, m.Name)
		}
	}
	slices.Sort(owners)
	d.log.Info("this node has no data directory and other members store durable counts, so it takes the client role: "+
		"it owns no keys, and forwards its checks to them", "owners", owners)

	d.yielded = true
	d.activeSince = 0
	d.replaceMachineLocked()
	v.Settings.SetRole(clustertypes.RoleClient)

	wait := &vacancy{evictAfter: d.timing.EvictAfter, owners: owners}
	d.running.Go(func() {
		if d.follower.run(wait) {
			d.update(d.resumeLocked)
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
	d.runLocked()
	d.publishIfStaleLocked()
}

// resumeLocked takes the owner role again.
func (d *Driver) resumeLocked() {
	d.log.Warn("no member that stores durable counts is left, so this node owns keys again; " +
		"if those members had quotas, their checks are refused until one returns")
	d.yielded = false
	d.rings.assign(nil)
	d.view.Load().Settings.SetRole(clustertypes.RoleOwner)
}

// AwaitYield waits until the members without a disk have handed their keys to those with one, if they
// are to. The error is ctx's.
func (d *Driver) AwaitYield(ctx context.Context) error {
	return d.await(ctx, func() bool { return d.machine == nil || !d.machine.AwaitsYield() })
}
