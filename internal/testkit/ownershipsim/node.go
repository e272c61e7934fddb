package ownershipsim

import (
	"strconv"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/murmurate/murmurate/cluster/ownership"
)

// node is one process: a machine and its driver.
type node struct {
	*Host
	machine   *ownership.Machine
	authority *ownership.Authority
	refusal   error // of the latest step
	streams   map[*node]*stream

	// The clock reads offset + rate × the world's time.
	offset time.Duration
	rate   float64
	// wake is when the machine wants a tick, and timer when the next one comes.
	wake, timer ownership.Time
	savedAt     time.Duration // when the disk finishes its latest write

	startedAt time.Duration
	stalled   bool
	backlog   []func()
	// ready is set once the process has been a voter. Only then is it sent calls.
	ready bool
	sent  int // messages to other nodes
	moves int // from one primary chain to another
	// unsent holds, by partition, the available writes that wait for a flush.
	unsent []*write
	// changedApart has, by partition, the counters that have changed in a scope that is apart.
	changedApart []counters
	// While savesFail is set, unsaved is the latest state that the disk has refused.
	savesFail bool
	unsaved   *ownership.State
	// keepsDurable is what the machine has last been told. heardDurable is set once a member has said that
	// it stores durable counts.
	keepsDurable, heardDurable bool
	// invitedUntil is when the node may invite another client.
	invitedUntil time.Duration
	fallback
}

func newNode(h *Host) *node {
	w := h.w
	n := &node{
		Host: h, streams: make(map[*node]*stream), timer: ownership.Never, startedAt: w.now,
		offset: 1 + w.upTo(time.Hour), rate: 1 + w.Drift*float64(w.rand.IntN(3)-1),
		unsent: make([]*write, w.Partitions), fallback: newFallback(w.Partitions),
		changedApart: make([]counters, w.Partitions),
	}
	m, err := ownership.New(n.clock(), ownership.Options{
		Self: h.Identity, Partitions: w.Partitions, Timing: w.Timing, Disk: h.disk(), Strays: h.strays(), NoGuests: !w.Guests,
	})
	if err != nil {
		panic(err) // the simulator's own options are wrong
	}
	n.machine = m
	n.authority = m.Authority()
	return n
}

func (n *node) clock() ownership.Time { return n.offset + time.Duration(n.rate*float64(n.w.now)) }

func (n *node) alive() bool { return n.node == n }

func (n *node) run(do func()) {
	switch {
	case !n.alive():
	case n.stalled:
		n.backlog = append(n.backlog, do)
	default:
		do()
	}
}

func (n *node) resume() {
	backlog := n.backlog
	n.stalled = false
	n.backlog = nil
	for _, do := range backlog {
		n.run(do)
	}
}

func (n *node) receive(p *packet) {
	if p.write != nil {
		n.replicate(p)
		return
	}
	beat, heartbeat := p.message.Body.(ownership.Heartbeat)
	if !heartbeat && n.w.Trace != nil {
		m := &p.message
		n.w.trace("%s > %s scope %d epoch %d %s", p.from.Name, n.Name, m.Scope, m.Version.Epoch, describe(m.Body))
	}
	n.step(&p.message, p)
	if heartbeat && beat.Health.Storage == ownership.StoresDurable {
		sender := n.authority.Config(ownership.Primary).Member(p.from.ID)
		n.heardDurable = n.heardDurable || (sender != nil && sender.Status != ownership.Left)
	}
}

// step feeds the machine and carries out its output. p is the event's packet, if any.
func (n *node) step(e ownership.Event, p *packet) {
	w := n.w
	out := n.machine.Step(n.clock(), e)
	w.digest = w.digest*1099511628211 + uint64(w.now) + uint64(n.ID)<<8 + uint64(len(out.Messages)+len(out.Ops))
	for _, op := range out.Ops {
		n.flush(op.Partition)
		if p == nil {
			n.apply(op, nil)
		} else {
			n.apply(op, &p.counters)
		}
	}
	if len(out.Ops) > 0 && p != nil && !p.from.alive() {
		w.forgiveLosses() // the sender counted on copies that its crash has destroyed
	}
	n.authority = n.machine.Authority()
	n.refusal = out.Err
	for i := range out.Messages {
		n.send(&out.Messages[i])
	}
	for _, request := range out.Place {
		w.after(w.upTo(w.Jitter), n, func() { n.step(buildRing(request, w.Partitions), nil) })
	}
	if s := out.Save; s != nil {
		n.savedAt = max(n.savedAt, w.now+w.upTo(w.DiskLatency))
		w.after(n.savedAt-w.now, n, func() {
			if n.savesFail {
				n.unsaved = s
				return
			}
			n.state = *s
			n.step(ownership.Saved{Serial: s.Serial}, nil)
		})
	}
	if out.Reconcile != 0 {
		n.settling = out.Reconcile
		n.reconcileAfter(0)
	}
	n.setTimer(out.Wake)
	w.checkStep(n)
	if d := n.authority.Departure(); d != ownership.Staying && d != ownership.Draining {
		if out.Save != nil && !n.savesFail { // an orderly stop finishes its write
			n.state = *out.Save
		}
		n.Kill(true)
	}
	if w.Mixed && n.alive() {
		n.noteDurable()
		n.yieldIfDue()
	}
}

func (n *node) send(m *ownership.Message) {
	to := n.w.host(m.To.ID)
	if to != n.Host {
		n.sent++
	}
	if to == nil || to.node == nil || (m.Ordered() && to.Process != m.To) {
		return
	}
	p := &packet{from: n, to: to.node, message: *m}
	switch b := m.Body.(type) {
	case ownership.Snapshot:
		p.counters = n.tables[m.Scope][b.Partition].copy
		if n.authority.Config(m.Scope).IsGuest(to.ID) {
			p.counters[durableKey] = 0
		}
	case ownership.Merge:
		p.counters = n.tables[m.Scope][b.Partition].stray
		if b.OnlyChanges {
			stored := p.counters[durableKey]
			p.counters = n.changedApart[b.Partition]
			p.counters[durableKey] = stored
		}
	}
	n.w.send(p)
}

func (n *node) setTimer(wake ownership.Time) {
	n.wake = wake
	if wake >= n.timer {
		return
	}
	n.timer = wake
	n.w.after(time.Duration(float64(wake-n.clock())/n.rate)+2, n, func() {
		if n.timer != wake {
			return
		}
		n.timer = ownership.Never
		if n.clock() >= n.wake {
			n.step(ownership.Tick{}, nil)
		} else {
			n.setTimer(n.wake)
		}
	})
}

// buildRing stands in for the consistent-hash ring, which is too slow to build
// millions of times.
func buildRing(request ownership.Place, partitions int) ownership.Placed {
	homes := make([]string, partitions)
	for p := range homes {
		var highest uint64
		for _, name := range request.Names {
			if score := xxhash.Sum64String(strconv.Itoa(p) + name); score >= highest {
				homes[p] = name
				highest = score
			}
		}
	}
	return ownership.Placed{Scope: request.Scope, Version: request.Version, Homes: homes}
}
