package clock

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"
)

const (
	day = 24 * time.Hour
	// today is the true time at which a world begins.
	today = 57 * year
)

// node is a Machine with the clocks of its host, and with what its driver would know.
type node struct {
	Machine
	clocks Clocks
	last   Output

	client, suspended bool
	// side is the part of the network that it is in.
	side int
	// founded identifies its chain, and voter says whether that has admitted it.
	founded int64
	voter   bool
	leased  bool
}

// world is a set of nodes and the true time.
type world struct {
	random *rand.Rand
	now    time.Duration
	nodes  []*node
	names  int
	// afterStep, if not nil, is called when a node has applied an Output.
	afterStep func(n *node)
}

func newWorld(seed uint64) *world { return &world{random: rand.New(rand.NewPCG(seed, 0)), now: today} }

// start adds a node whose system clock is off by wrong. It has yet to meet any other.
func (w *world) start(side int, wrong time.Duration) *node {
	w.names++
	at := w.now + wrong
	n := &node{Machine: Machine{Name: fmt.Sprint("n", w.names)}, clocks: Clocks{at, at, at}, side: side}
	n.last.FollowSystem = true
	w.nodes = append(w.nodes, n)
	return n
}

// form starts a cluster with one node for each error of a system clock.
func (w *world) form(side int, wrong ...time.Duration) (members []*node) {
	for _, by := range wrong {
		members = append(members, w.start(side, by))
	}
	w.exchange()
	w.admit(int64(members[0].clocks.Window), members...)
	return members
}

// admit moves nodes into a chain. As in the driver, they have compared their clocks before they get a lease.
func (w *world) admit(founded int64, nodes ...*node) {
	for _, n := range nodes {
		n.founded = founded
		n.leased = false
		w.step(n)
	}
	for _, n := range nodes {
		n.voter = true
		n.leased = true
		w.step(n)
	}
	w.exchange()
}

// join starts a node beside a member.
func (w *world) join(member *node, wrong time.Duration, client bool) *node {
	n := w.start(member.side, wrong)
	n.client = client
	w.exchange()
	if !client {
		w.admit(member.founded, n)
	}
	return n
}

func (w *world) stop(n *node) {
	w.nodes = slices.DeleteFunc(w.nodes, func(o *node) bool { return o == n })
}

func (w *world) heal() {
	for _, n := range w.nodes {
		n.side = 0
	}
}

// pass lets time pass without any message.
func (w *world) pass(d time.Duration) {
	w.now += d
	for _, n := range w.nodes {
		if !n.suspended {
			n.advance(d)
		}
	}
}

// advance moves the clocks as cluster.Clock does.
func (n *node) advance(d time.Duration) {
	target := n.last.Target
	if n.last.FollowSystem {
		target = n.clocks.System - n.clocks.Mono
	}
	missing := target - (n.clocks.Window - n.clocks.Mono)
	n.clocks.Mono += d
	n.clocks.System += d
	n.clocks.Window += d + min(max(missing, -d/1000), d/1000)
}

// wake adds a sleep that the operating system has reported, as cluster.Clock does.
func (n *node) wake(slept time.Duration) {
	n.clocks.Window += slept
	n.clocks.System += slept
	n.last.Target += slept
}

// rounds lets all nodes exchange their stamps n times, with a short time in between.
func (w *world) rounds(n int) {
	for range n {
		w.pass(300 * time.Millisecond)
		w.exchange()
	}
}

// settle gives the nodes time to confirm a lead, and to pass on a client's.
func (w *world) settle() { w.rounds(4) }

// exchange lets each node ask each owner that it reaches, in random order.
func (w *world) exchange() {
	count := len(w.nodes)
	for _, pair := range w.random.Perm(count * count) {
		from := w.nodes[pair/count]
		to := w.nodes[pair%count]
		if from != to && from.side == to.side && !from.suspended && !to.suspended && !to.client {
			w.ask(from, to)
		}
	}
	for _, n := range w.nodes {
		if !n.suspended {
			w.step(n)
		}
	}
}

func (w *world) ask(from, to *node) {
	if from.client && to.NoteClient(from.Name, from.stamp(), to.clocks.Mono) {
		w.step(to)
	}
	answer := to.stamp()
	if from.client && answer.Established == 0 {
		return
	}
	sent := from.clocks.Mono - time.Duration(w.random.Int64N(int64(2*time.Millisecond)))
	if from.NoteAnswer(to.Name, answer, sent, from.clocks.Mono) {
		w.step(from)
	}
}

func (n *node) stamp() Stamp { return n.Stamp(n.clocks) }

func (w *world) step(n *node) {
	n.last = n.Step(n.clocks, w.clusterOf(n))
	if n.last.Jump {
		n.clocks.Window = n.clocks.Mono + n.last.Window
	}
	if w.afterStep != nil {
		w.afterStep(n)
	}
}

func (w *world) clusterOf(n *node) Cluster {
	if n.client {
		c := Cluster{Client: true, Votes: make(map[string]bool)}
		for _, o := range w.nodes {
			if !o.client {
				c.Votes[o.Name] = true
			}
		}
		return c
	}
	c := Cluster{Founded: n.founded, Leased: n.leased, Votes: make(map[string]bool, len(w.nodes))}
	for _, o := range w.nodes {
		if o.client {
			continue
		}
		votes := o.voter && o.founded == n.founded
		c.Votes[o.Name] = votes
		if votes {
			c.Size++
		}
	}
	return c
}

// windowError returns how far a node's window time is ahead of the true time.
func (w *world) windowError(n *node) time.Duration { return n.clocks.Window - w.now }

func (w *world) setClock(n *node, wrong time.Duration) { n.clocks.System = w.now + wrong }

// suspend stops the clocks of nodes for d, while the others go on.
func (w *world) suspend(d time.Duration, nodes ...*node) {
	for _, n := range nodes {
		n.suspended = true
	}
	w.pass(d)
	w.exchange()
	for _, n := range nodes {
		n.suspended = false
	}
}
