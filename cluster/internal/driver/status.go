package driver

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/murmurate/murmurate/cluster/internal/base"
	"github.com/murmurate/murmurate/cluster/internal/ownership"
)

// reporter is what the driver has logged so far.
type reporter struct {
	reported [2]ownership.Version // by scope
	// leaseLost is set from a warning about the lease until the node has one again.
	hadLease, leaseLost bool
	cloneReported       bool
	handedOff           int // partitions since the last report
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
	if r.Departure() != ownership.Staying {
		return true
	}
	p := d.machine.Progress()
	return p.Recovered && p.Incoming == 0 && (r.leased(d.now()) || d.o.Replicas == nil)
}

// Settle waits until the node is settled. The error is ctx's.
func (d *Driver) Settle(ctx context.Context) error { return d.await(ctx, d.settled) }

// Trouble says why some keys are not counted where they belong or by their whole limits,
// as far as this node has a part in that. It is empty if all is well.
func (d *Driver) Trouble() string {
	d.mu.Lock()
	defer d.mu.Unlock()
	if !d.active() {
		return ""
	}
	r, p, now := d.authority(), d.machine.Progress(), d.now()
	switch {
	case !r.HasLease(ownership.Primary, now) && len(p.Unreachable) > 0:
		effect := "limits are reduced to this node's share, and durable quotas are refused"
		if r.HasLease(ownership.Provisional, now) {
			effect = "available limits are whole on this side, conserved limits are reduced, and durable quotas are refused"
		}
		return fmt.Sprintf("cut off from most members (%s): %s; if they are gone for good, run `murmurate members evict %s --force`",
			strings.Join(p.Unreachable, ", "), effect, p.Unreachable[0])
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
		return fmt.Sprintf("%d partitions lost all their copies: their conserved and durable limits wait for %s to return, or for `murmurate members evict NAME`",
			p.Gaps, strings.Join(down, ", "))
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

func (d *Driver) reportConfig(r *routing) {
	d.reportHandoffs()
	for scope, message := range [...]string{
		ownership.Primary:     "cluster configuration changed",
		ownership.Provisional: "the nodes on this side count available limits by themselves until a majority returns",
	} {
		c := r.Config(ownership.Scope(scope))
		if c == nil || c.Version == d.reported[scope] {
			continue
		}
		d.reported[scope] = c.Version
		d.log.Info(message, "epoch", c.Epoch, "active", names(c, ownership.Active), "leaving", names(c, ownership.Leaving),
			"down", names(c, ownership.Down), "lease", c.Lease)
	}
}

func (d *Driver) reportHandoffs() {
	if d.handedOff > 0 {
		d.log.Info("counters handed off", "partitions", d.handedOff)
		d.handedOff = 0
	}
}

func (d *Driver) reportLease(r *routing) {
	has := r.HasLease(ownership.Primary, d.now())
	switch {
	case has && d.leaseLost:
		d.leaseLost = false
		d.log.Info("this node reaches a majority of the members again")
	case !has && d.hadLease && r.Departure() == ownership.Staying:
		d.leaseLost = true
		d.log.Warn("this node has lost contact with a majority of the members; limits are reduced to its share")
	}
	d.hadLease = has
}

func (d *Driver) reportClone(address string) {
	if !d.cloneReported {
		d.cloneReported = true
		d.log.Error("another node runs on a copy of this node's data directory; stop one of them and give it an empty directory", "address", address)
	}
}
