package clock

import (
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/internal/timing"
)

var onlySeed = flag.Int("seed", -1, "run only this seed of TestModel")

// history is a random sequence of faults, judged by the true time. It has only faults that can be
// decided: some node always keeps the true time, and wrong clocks never win a vote.
//
// A node that has the true time must keep it at every step, and after each fault all nodes must have it.
type history struct {
	*world
	// right are the nodes that have the true time.
	right map[*node]bool
	// stoppedClocks are the nodes whose system clocks are behind only because of a suspension.
	stoppedClocks map[*node]bool
	log           []string
	failure       string
}

func TestModel(t *testing.T) {
	t.Parallel()
	seeds := testkit.Pick(t, 400, 20_000)
	const parts = 4
	for part := range parts {
		t.Run(fmt.Sprint("part", part), func(t *testing.T) {
			t.Parallel()
			for seed := part; seed < seeds; seed += parts {
				if *onlySeed >= 0 && seed != *onlySeed {
					continue
				}
				if h := runHistory(uint64(seed)); h.failure != "" {
					t.Fatalf("-seed %d: %s, after:\n%s", seed, h.failure, strings.Join(h.log, "\n"))
				}
			}
		})
	}
}

func runHistory(seed uint64) *history {
	h := &history{world: newWorld(seed), right: make(map[*node]bool), stoppedClocks: make(map[*node]bool)}
	h.afterStep = func(n *node) {
		if h.right[n] {
			h.requireRight(n, "has lost the true time")
		}
	}
	members := h.form(0, make([]time.Duration, 1+h.random.IntN(4))...)
	if h.oneIn(3) {
		h.join(members[0], h.clockError(), true)
	}
	h.note("%d owners of %d nodes", len(members), len(h.nodes))
	h.judge()

	faults := []func(){h.suspendSome, h.suspendSome, h.replaceOne, h.split, h.meetStrangers, h.jumpClocks, h.passDays}
	for range 4 {
		faults[h.random.IntN(len(faults))]()
		h.settle()
		h.judge()
	}
	return h
}

func (h *history) note(format string, args ...any) {
	if h.failure == "" {
		h.log = append(h.log, fmt.Sprintf(format, args...))
	}
}

func (h *history) requireRight(n *node, problem string) {
	if off := h.windowError(n); off.Abs() > timing.MaxSkew && h.failure == "" {
		h.failure = fmt.Sprintf("%s %s: it is off by %v", n.Name, problem, off)
	}
}

func (h *history) judge() {
	for _, n := range h.nodes {
		h.requireRight(n, "has not taken the true time")
		h.right[n] = true
	}
}

func (h *history) oneIn(n int) bool { return h.random.IntN(n) == 0 }

func pick[T any](h *history, from ...T) T { return from[h.random.IntN(len(from))] }

func (h *history) absence() time.Duration {
	return pick(h, 3*time.Second, time.Minute, 8*time.Hour, 84*time.Hour, 40*day)
}

func (h *history) clockError() time.Duration {
	return pick(h, 0, 0, time.Hour, -time.Hour, -year, 10*year, time.Hour-today)
}

func (h *history) owners() []*node {
	return slices.DeleteFunc(slices.Clone(h.nodes), func(n *node) bool { return n.client })
}

func (h *history) hasRightClock(n *node) bool { return n.clocks.System == h.now }

// correctClocks sets the system clocks right, except those that spare returns true for.
func (h *history) correctClocks(spare func(*node) bool) {
	for _, n := range h.nodes {
		if !n.suspended && !spare(n) {
			h.setClock(n, 0)
			delete(h.stoppedClocks, n)
		}
	}
	h.exchange()
}

// keepMostClocksRight precedes a long time, in which the cluster would slew towards a wrong majority.
// Clocks that have only stopped may stay wrong, if their nodes can say so and one clock is right.
func (h *history) keepMostClocksRight(among []*node) {
	right := 0
	wrong := 0
	for _, n := range among {
		switch {
		case n.client:
		case h.hasRightClock(n):
			right++
		case !h.stoppedClocks[n]:
			wrong++
		}
	}
	if wrong >= right {
		h.note("all clocks are corrected")
		h.correctClocks(func(*node) bool { return false })
	}
}

// someOf returns at least one node and the rest, which is not empty either.
func (h *history) someOf(nodes []*node) (some, rest []*node) {
	nodes = slices.Clone(nodes)
	h.random.Shuffle(len(nodes), func(i, j int) { nodes[i], nodes[j] = nodes[j], nodes[i] })
	count := 1 + h.random.IntN(len(nodes)-1)
	return nodes[:count], nodes[count:]
}

func (h *history) suspendSome() {
	if len(h.nodes) == 1 {
		h.sleep(h.nodes[0])
		return
	}
	suspended, running := h.someOf(h.nodes)
	h.keepMostClocksRight(h.nodes)
	h.keepMostClocksRight(running)
	away := h.absence()
	began := h.now
	for _, n := range suspended {
		h.note("%s is suspended for %v", n.Name, away)
		n.suspended = true
		delete(h.right, n)
	}
	h.pass(time.Second)
	h.exchange()
	h.pass(away)
	h.exchange()
	h.changeMembers(running)

	for _, n := range suspended {
		n.suspended = false
		switch pick(h, "reported", "corrected", "uncorrected", "uncorrected") {
		case "reported":
			n.wake(h.now - began)
		case "corrected":
			h.setClock(n, 0)
		default:
			h.stoppedClocks[n] = h.stoppedClocks[n] || n.clocks.System == began
		}
	}
	h.settle()

	// They are admitted again, if the others have gone on in a chain of their own.
	latestChain := int64(0)
	for _, n := range h.owners() {
		latestChain = max(latestChain, n.founded)
	}
	h.admit(latestChain, h.owners()...)
}

// changeMembers may replace a running owner, or let the running ones succeed their chain.
func (h *history) changeMembers(running []*node) {
	owners := slices.DeleteFunc(slices.Clone(running), func(n *node) bool { return n.client })
	if len(owners) == 0 {
		return
	}
	switch h.random.IntN(3) {
	case 0:
		h.note("the others succeed the chain")
		h.admit(owners[0].founded+1, owners...)
	case 1:
		h.replace(owners[0])
	default: // the members stay
	}
}

func (h *history) sleep(n *node) {
	away := h.absence()
	h.note("%s sleeps for %v", n.Name, away)
	h.now += away
	n.wake(away)
}

func (h *history) replaceOne() { h.replace(pick(h, h.owners()...)) }

func (h *history) replace(old *node) {
	wrong := h.clockError()
	n := h.join(old, wrong, false)
	h.note("%s is replaced by %s, whose clock is off by %v", old.Name, n.Name, wrong)
	h.stop(old)
	h.exchange()
	h.requireRight(n, "was admitted with a wrong time")
	h.right[n] = true
}

// split cuts off up to half of the owners, whose clocks then go wrong.
func (h *history) split() {
	owners := h.owners()
	if len(owners) == 1 {
		return
	}
	fewer, more := h.someOf(owners)
	if len(fewer) > len(more) {
		fewer, more = more, fewer
	}
	h.keepMostClocksRight(h.nodes)
	h.keepMostClocksRight(more)
	away := h.absence()
	for _, n := range fewer {
		n.side = 1
	}
	h.pass(ReadingLife + time.Second)
	h.exchange()
	for _, n := range fewer {
		wrong := h.clockError()
		h.note("%s is cut off for %v, and its clock is off by %v", n.Name, away, wrong)
		h.setClock(n, wrong)
		delete(h.stoppedClocks, n)
	}
	h.exchange()
	h.pass(away)
	h.heal()
}

func (h *history) meetStrangers() {
	owners := h.owners()
	if len(owners) > 4 {
		return
	}
	count := 1 + h.random.IntN(2)
	wrong := pick(h, time.Hour-today, 10*year, time.Hour, -time.Hour, -year, 0)
	const impossible = time.Hour - today
	if wrong != impossible {
		// Only the system clocks can speak for the true time. If they are tied, it must be the earlier one.
		h.correctClocks(func(*node) bool { return false })
		count = min(count, len(owners))
		if wrong < 0 && count == len(owners) {
			wrong = impossible
		}
	}
	h.note("%d strangers arrive, whose clocks are off by %v", count, wrong)
	strangers := h.form(1, slices.Repeat([]time.Duration{wrong}, count)...)
	h.heal()
	h.rounds(2)
	h.admit(pick(h, owners[0].founded, strangers[0].founded), h.owners()...)
}

// jumpClocks moves some or all system clocks for a few seconds.
func (h *history) jumpClocks() {
	// No stranger has had one of these errors. If all clocks confirmed its time, that would win.
	by := pick(h, year, -2*year, 2*time.Hour, -10*time.Second)
	jumping := h.nodes[h.random.IntN(len(h.nodes)):]
	h.note("%d clocks jump by %v and back", len(jumping), by)
	for _, n := range jumping {
		n.clocks.System += by
	}
	h.exchange()
	h.pass(5 * time.Second)
	h.exchange()
	for _, n := range jumping {
		n.clocks.System -= by
	}
	if by > 0 {
		clear(h.stoppedClocks) // their nodes take them for corrected
	}
}

// passDays advances the nodes one after another, with an exchange in between.
func (h *history) passDays() {
	h.keepMostClocksRight(h.nodes)
	d := h.absence()
	h.note("%v pass", d)
	clear(h.right)
	h.now += d
	for i, n := range h.nodes {
		n.advance(d)
		if i == 0 {
			h.exchange()
		}
	}
}
