package ownershipsim

import (
	"slices"
	"time"

	"github.com/murmurate/murmurate/cluster/ownership"
)

const (
	askEvery   = 100 * time.Millisecond
	inviteWait = time.Second
)

// client is a process that has yielded. Its calls would only be forwarded, so it makes none.
type client struct {
	// former is the member that it was, which also has its links.
	former *Host
	// owners are the names of the members to which it has yielded, and heardAt is when one last answered.
	owners  []string
	heardAt time.Duration
}

// yieldIfDue ends the member, as the driver does once the machine has handed everything off.
func (n *node) yieldIfDue() {
	if !n.alive() || !n.machine.Yielded() {
		return
	}
	w := n.w
	w.trace("%s has yielded", n.Name)
	holds := func(e entry) bool { return e.copyHeader != nil || e.strayHeader != nil }
	hasProvisional := n.authority.Config(ownership.Provisional) != nil
	// Escrow from a chain that the node has left is pending usage like any other, which a client reports too.
	owesEscrow := n.spentEscrow() && n.authority.Config(ownership.Primary).Member(n.ID) != nil
	if owesEscrow || hasProvisional || slices.ContainsFunc(n.tables[ownership.Primary], holds) {
		w.fail("%s yields with counters that it has not handed in", n.Name)
	}

	c := &client{former: n.Host, owners: namesWithDisks(n.authority.Config(ownership.Primary)), heardAt: w.now}
	w.clients = append(w.clients, c)
	n.Kill(true) // to its peers, another process answers at its address
	w.after(askEvery, nil, c.ask)
}

func namesWithDisks(c *ownership.Config) (names []string) {
	for _, m := range c.Members {
		if m.Status != ownership.Left && !m.Diskless() {
			names = append(names, m.Name)
		}
	}
	return names
}

// ask is one round of questions to the owners, as in the driver's type vacancy.
func (c *client) ask() {
	w := c.former.w
	declared := false
	invited := false
	for _, h := range w.Running() {
		n := h.node
		if n.stalled || !connected(h, c.former) {
			continue
		}
		if !invited && n.machine.WantsMirror() && w.now >= n.invitedUntil {
			invited = true
			n.invitedUntil = w.now + inviteWait
		}
		known := slices.Contains(c.owners, h.Name)
		switch {
		case n.machine.Vacant():
			declared = declared || known
		case n.authority.HasLease(ownership.Primary, n.clock()):
			c.owners = nil
			for _, m := range n.authority.Config(ownership.Primary).Members {
				c.owners = append(c.owners, m.Name)
			}
			c.heardAt = w.now
		case known:
			c.heardAt = w.now
		}
	}

	if declared || invited || w.now-c.heardAt >= w.Timing.EvictAfter {
		c.resume(invited)
	} else {
		w.after(askEvery, nil, c.ask)
	}
}

// resume makes the process a new member. If it is invited and then finds no cluster, it becomes a client again.
func (c *client) resume(invited bool) {
	w := c.former.w
	w.clients = slices.DeleteFunc(w.clients, func(other *client) bool { return other == c })
	w.trace("%s resumes", c.former.Name)
	h := w.StartAs(c.former.Kind, c.former.Name, c.former.Zone)
	w.sameSide(h, c.former)
	if invited {
		h.invitedAs = c
	}
	h.hurry()
}

// awaitOwnersAgain ends the member that an invited client has become, as the driver does instead of founding a cluster.
func (c *client) awaitOwnersAgain(h *Host) {
	h.w.trace("%s finds no cluster, and yields again", h.Name)
	c.former = h
	c.heardAt = h.w.now
	h.w.clients = append(h.w.clients, c)
	h.Kill(true)
	h.w.after(askEvery, nil, c.ask)
}

// hurry lets a host found a cluster without waiting long for its peers, as if its seeds did not answer.
func (h *Host) hurry() { h.w.after(h.w.upTo(300*time.Millisecond), h.node, h.node.bootstrap) }
