package ownershipsim

import (
	"slices"
	"time"

	"github.com/murmurate/murmurate/cluster/ownership"
)

const (
	maxHops    = 8
	retryAfter = 2 * time.Millisecond
	// flushAfter is how long an owner collects available writes.
	flushAfter = 20 * time.Millisecond
	// confirmWithin is how long a write may wait for its replicas. It is longer
	// than a lease, so that late confirmations are tried too.
	confirmWithin = 500 * time.Millisecond
)

// route follows redirects from n. It ends at the node that decides, or with the
// mode Redirect if the caller should try again.
func (n *node) route(partition int, class ownership.Class) (*node, ownership.Decision) {
	at := n
	for range maxHops {
		d := at.authority.Decide(partition, class, at.clock())
		if to := at.authority.Forward(partition); to != 0 && (d.Mode != ownership.Redirect || d.To != to) {
			n.w.fail("%s would forward partition %d to %d, but decides %+v", at.Name, partition, to, d)
		}
		if d.Mode != ownership.Redirect || d.To == 0 {
			return at, d
		}
		next := n.w.host(d.To)
		if next.node == nil || next.node.stalled || !connected(n.Host, next) {
			return n, n.authority.Fallback(partition, class)
		}
		at = next.node
	}
	return n, ownership.Decision{Mode: ownership.Redirect}
}

// call asks for up to units of a key, and takes as many as there is room for.
func (n *node) call(partition, key int, units int64, deadline time.Duration) {
	w := n.w
	class := classOf(key)
	at, d := n.route(partition, class)
	if d.Mode == ownership.Redirect {
		if w.now < deadline {
			w.after(retryAfter, n, func() { n.call(partition, key, units, deadline) })
			return
		}
		at = n
		d = n.authority.Fallback(partition, class)
	}
	if w.Mixed && class == ownership.Durable {
		at.chargeQuota(partition, &d, units)
		return
	}
	w.checkCall(at, partition, key, &d)
	var used int64
	if d.HasCopy {
		used = at.tables[d.Scope][partition].copy[key]
	}
	if d.Mode == ownership.Share && class == ownership.Available && !d.Pooled {
		at = n
		d = n.authority.Fallback(partition, class)
		w.checkCall(at, partition, key, &d)
	}
	units = min(units, d.Room(limitOf(key), used, at.spent[partition][key]))
	if key >= firstLightKey && units == 0 {
		w.fail("%s denies a light user in partition %d, with %d counted and %d spent: %+v", at.Name, partition, used, at.spent[partition][key], d)
	}
	if key >= firstConservedKey && units > 0 && w.Trace != nil {
		w.trace("%s takes %d of key %d in partition %d in mode %d, from %d", at.Name, units, key, partition, d.Mode, used)
	}
	switch {
	case units == 0 || d.UsedUpAt != 0:
	case d.Mode == ownership.Full && !d.UsesShare:
		at.charge(&d, key, units, func() { w.admitted[partition][key] += units; w.confirm(partition, key, units) })
	default:
		w.admitted[partition][key] += units
		at.spend(partition, key, units)
	}
}

// write is a change on its way to the replicas.
type write struct {
	ownership.Write
	replicas []ownership.Process
	changed  [keys]bool
	// done is called when the last replica confirms, if that is before expires.
	done      func()
	confirmed int
	expires   time.Duration
}

// charge adds units to the owner's copy, and calls done when the call is answered.
func (n *node) charge(d *ownership.Decision, key int, units int64, done func()) {
	partition := d.Write.Partition
	n.tables[d.Scope][partition].copy[key] += units
	if n.authority.Apart(d.Scope) {
		n.changedApart[partition][key] = n.tables[d.Scope][partition].copy[key]
	}
	w := &write{Write: d.Write}
	w.changed[key] = true
	for _, id := range d.Replicas {
		w.replicas = append(w.replicas, n.authority.Config(d.Scope).Member(id).Process)
	}
	switch earlier := n.unsent[partition]; {
	case len(d.Replicas) == 0:
		done()
	case d.Write.Class != ownership.Available:
		w.done = done
		w.expires = n.w.now + confirmWithin
		n.sendWrite(w)
	default:
		if earlier == nil {
			n.w.after(flushAfter, n, func() { n.flush(partition) })
		} else {
			for key, changed := range earlier.changed {
				w.changed[key] = w.changed[key] || changed
			}
		}
		n.unsent[partition] = w
		done()
	}
}

func (n *node) flush(partition int) {
	if w := n.unsent[partition]; w != nil {
		n.unsent[partition] = nil
		n.sendWrite(w)
	}
}

func (n *node) sendWrite(w *write) {
	for _, replica := range w.replicas {
		if to := n.w.host(replica.ID); to.node != nil && to.Process == replica {
			n.w.send(&packet{from: n, to: to.node, write: w, counters: n.tables[w.Scope][w.Partition].copy})
		}
	}
}

func (n *node) replicate(p *packet) {
	w := p.write
	spent := slices.ContainsFunc(n.pending[w.Partition][firstConservedKey:firstAvailableKey], func(units int64) bool { return units > 0 })
	apply, reply := n.authority.Replicate(w.Write, spent)
	for key, changed := range w.changed {
		if apply && changed {
			n.tables[w.Scope][w.Partition].copy[key] = p.counters[key]
			if n.authority.Apart(w.Scope) {
				n.changedApart[w.Partition][key] = p.counters[key]
			}
		}
	}
	if reply == ownership.Confirm && w.done != nil && n.w.now < w.expires && p.from.alive() && p.from.authority.Continues(w.Write, n.Process) {
		w.confirmed++
		if w.confirmed == len(w.replicas) {
			w.done()
		}
	}
}
