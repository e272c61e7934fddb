package driver

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/murmurate/murmurate/internal/cluster/base"
	"github.com/murmurate/murmurate/internal/cluster/ownership"
)

// evictionErrors are the outcomes of an eviction. Their positions travel between nodes.
var evictionErrors = []error{nil, ownership.ErrNoMember, ownership.ErrReachable, ownership.ErrNoQuorum}

func refusalCode(err error) int { return slices.Index(evictionErrors, err) }

// Evict removes an unreachable member. A node that runs no ownership machine, such as a client,
// forwards the request to an owner.
func (d *Driver) Evict(name string, force bool) error {
	e := ownership.Evict{Name: name, Force: force}
	err := ownership.ErrNoQuorum
	local := false
	d.update(func() {
		local = d.active() && d.authority().Departure() == ownership.Staying
		if local {
			err = d.evict(e)
		}
	})
	if !local {
		err = d.forwardEviction(e)
	}
	switch {
	case errors.Is(err, ownership.ErrNoMember):
		return fmt.Errorf("%w: %q", base.ErrNoMember, name)
	case errors.Is(err, ownership.ErrReachable):
		return base.MemberAlive(name)
	case err != nil:
		return fmt.Errorf("%w: ask a node on the other side, or use --force if the others are gone for good", base.ErrMinority)
	}
	return nil
}

func (d *Driver) evict(e ownership.Evict) error {
	d.run()
	return d.step(input{event: e})
}

func (d *Driver) forwardEviction(e ownership.Evict) error {
	v := d.view.Load()
	h := header{Evict: &e}
	for _, name := range slices.Sorted(maps.Keys(v.Sessions)) {
		if !v.Reaches(name) {
			continue
		}
		var a answer
		reply, err := v.Sessions[name].Post(d.ctx, time.Now().Add(time.Second), encode(nil, h.code))
		if err == nil && decode(reply, a.code) && a.Accepted {
			return evictionErrors[a.Refusal]
		}
	}
	return ownership.ErrNoQuorum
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

func (r *routing) lists(name string) bool {
	return slices.ContainsFunc(r.configs(), func(c *ownership.Config) bool {
		return slices.ContainsFunc(c.Members, func(m ownership.Member) bool { return m.Name == name && m.Status != ownership.Left })
	})
}

// noteUnlisted records the names that a new configuration has dropped, for as long as the
// placement has them.
func (d *Driver) noteUnlisted(previous, next *routing) {
	before := previous.Config(ownership.Primary).Chain
	after := next.Config(ownership.Primary).Chain
	if before.Founded != after.Founded && !after.Follows(before) {
		clear(d.unlisted)
		return
	}
	for _, c := range previous.configs() {
		for _, m := range c.Members {
			d.unlisted[m.Name] = true
		}
	}
	placed := d.view.Load().Holders
	maps.DeleteFunc(d.unlisted, func(name string, _ bool) bool { return next.lists(name) || !slices.Contains(placed, name) })
}
