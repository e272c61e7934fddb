package replication

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/cluster/ownership"
)

// evictionErrors are the outcomes of an eviction. Their indexes are sent between nodes, so the order
// must not change.
var evictionErrors = []error{nil, ownership.ErrNoMember, ownership.ErrReachable, ownership.ErrNoQuorum}

func refusalCode(err error) int { return slices.Index(evictionErrors, err) }

// Evict removes an unreachable member. A node that runs no ownership machine, such as a client,
// forwards the request to an owner.
func (d *Driver) Evict(name string, force bool) error {
	e := ownership.Evict{Name: name, Force: force}
	err := ownership.ErrNoQuorum
	local, yielded := false, false
	d.update(func() {
		yielded = d.yielded
		local = d.activeLocked() && d.authorityLocked().Departure() == ownership.Staying
		if local {
			err = d.evictLocked(e)
		}
	})

	if !local {
		err = d.forwardEviction(e)
	}
	if yielded && force && errors.Is(err, ownership.ErrNoQuorum) {
		// No owner is left to ask. Only the placement lists the member, and this node is waiting for it.
		err = ownership.ErrNoMember
	}
	switch {
	case errors.Is(err, ownership.ErrNoMember):
		return fmt.Errorf("%w: %q", cluster.ErrNoMember, name)
	case errors.Is(err, ownership.ErrReachable):
		return cluster.MemberAlive(name)
	case err != nil:
		return fmt.Errorf("%w: ask a node on the other side, or use --force if the others are gone for good", cluster.ErrMinority)
	}
	return nil
}

// evictLocked steps the machine with an eviction, after the events that are already queued. It
// bypasses the queue because the caller needs the step's error.
func (d *Driver) evictLocked(e ownership.Evict) error {
	d.runLocked()
	return d.stepLocked(input{event: e})
}

// forwardEviction asks the reachable owners in turn, and returns the outcome from the first that
// handles the request.
func (d *Driver) forwardEviction(e ownership.Evict) error {
	v := d.view.Load()
	h := header{Evict: &e}
	for _, name := range slices.Sorted(maps.Keys(v.Sessions)) {
		if !v.Reaches(name) {
			continue
		}
		a, ok := d.query(v.Sessions[name], &h)
		if ok && a.Accepted {
			return evictionErrors[a.Refusal]
		}
	}
	return ownership.ErrNoQuorum
}

// SetDurableLimits says whether the node's policies have durable limits.
func (d *Driver) SetDurableLimits(has bool) {
	d.update(func() {
		d.hasDurableLimits = has
		d.noteDurableLocked()
	})
}

// noteDurableLocked tells the machine whether this node has durable limits or counts. Neither sign is enough
// alone: a node that has left has no counters, and a check can bring a limit that only its sender knows.
func (d *Driver) noteDurableLocked() {
	if d.machine == nil {
		return
	}
	keeps := d.hasDurableLimits
	if !keeps {
		counters, _ := d.holdings.ledgerSize()
		keeps = counters > 0
	}
	if keeps != d.keepsDurable {
		d.keepsDurable = keeps
		d.postLocked(ownership.KeepsDurable(keeps))
	}
}

// Omits reports whether this node has a current configuration that does not list a name,
// and whether an earlier one of the same cluster did.
func (d *Driver) Omits(name string) (omits, listedBefore bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	r := d.published.Load()
	if r == nil || !r.leased(d.now()) || r.lists(name) {
		return false, false
	}
	return true, d.unlisted[name]
}

// noteUnlistedLocked records the names that a new configuration has dropped, for as long as the
// placement has them.
func (d *Driver) noteUnlistedLocked(previous, next *routing) {
	before := previous.Config(ownership.Primary).Chain
	after := next.Config(ownership.Primary).Chain
	joinedOtherCluster := before.Founded != after.Founded && !after.Follows(before)
	if joinedOtherCluster {
		// That cluster has not dropped the old members. They have yet to join it.
		clear(d.unlisted)
		return
	}

	for _, c := range previous.configs() {
		for _, m := range c.Members {
			d.unlisted[m.Name] = true
		}
	}

	placed := d.view.Load().Holders
	maps.DeleteFunc(d.unlisted, func(name string, _ bool) bool {
		return next.lists(name) || !slices.Contains(placed, name)
	})
}
