package scenario

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// When faults overlap, the invariants can check only wide bounds. A drill injects one fault
// into a healthy cluster and uses new keys, so the guarantees determine the exact outcome.

const (
	// drillKeys is how many keys make it likely that every pair of an owner and a standby
	// has one.
	drillKeys = 60
	// copiedIn is how long it takes until standbys have a charge. failoverTime is how long it
	// takes until they have replaced a lost owner and have been sent the pending usage.
	copiedIn     = 100 * time.Millisecond
	failoverTime = time.Second
	// leaseShrinksIn is how long the long leases of a slow network take to expire.
	leaseShrinksIn = 8 * time.Second
	// reconnectTime is how long members take to reconnect after a short cut.
	reconnectTime = 3 * time.Second
	// forgottenIn is longer than gossip keeps looking for a lost member.
	forgottenIn   = 50 * time.Second
	drillCooldown = 4 * time.Second
)

// drill is the state of one drill.
type drill struct {
	*generator
	key    string
	placed []string // the owners, in a random order
}

func (g *generator) drill() bool {
	if g.leftUnnoticed {
		return false
	}
	g.restore()
	if g.slowed {
		g.slowed = false
		g.advance(leaseShrinksIn)
		// A drill needs keys at each owner, and a fast failover. But a node can be judged slow just after
		// its fault has ended, and the lease does not shrink while counters are copied.
		g.emit("await rested")
	}
	g.drills++
	d := drill{generator: g, key: fmt.Sprintf("d%d-", g.drills)}
	d.placed = slices.DeleteFunc(slices.Clone(g.running), func(name string) bool { return !strings.HasPrefix(name, "n") })
	if len(d.placed) < 3 {
		return false
	}
	g.random.Shuffle(len(d.placed), func(i, j int) { d.placed[i], d.placed[j] = d.placed[j], d.placed[i] })
	drills := []func(){
		d.crashes, d.beforeFailover, d.restartMoved, d.pausedOwner, d.minority, d.conserved, d.partialHeal, d.changeSides,
		d.unanswered, d.longCut, d.join, d.cooldown, d.busy,
	}
	drills[g.random.IntN(len(drills))]()
	return true
}

// restore ends all faults and waits until the cluster is healthy.
func (g *generator) restore() {
	g.repair()
	g.emit("await health")
}

// isolate cuts the first few owners off from all other nodes.
func (d *drill) isolate(few int) {
	others := slices.DeleteFunc(slices.Clone(d.running), func(name string) bool { return slices.Contains(d.placed[:few], name) })
	d.emit("cut %s|%s", strings.Join(d.placed[:few], ","), strings.Join(others, ","))
	d.cut = true
}

// few returns a random number that is less than half of the owners.
func (d *drill) few() int { return d.between(1, (len(d.placed)-1)/2) }

// last returns an owner that the drill leaves alone.
func (d *drill) last() string { return d.placed[len(d.placed)-1] }

// bind binds the drill's key to one that the first owner owns.
func (d *drill) bind(policy string) { d.emit("key %s owner=%s policy=%s", d.key, d.placed[0], policy) }

// expectBatch checks each of the drill's keys at the given cost, and expects so many to be
// admitted.
func (d *drill) expectBatch(policy, via string, cost, admitted int) {
	d.emit("batch %s policy=%s keys=%d cost=%d via=%s -> admitted=%d", d.key, policy, drillKeys, cost, via, admitted)
}

// crashes tests I6: owners crash one after another, and no count is lost.
func (d *drill) crashes() {
	spent := d.between(1, d.daily-1)
	d.expectBatch("daily", d.last(), spent, drillKeys)
	d.advance(copiedIn)
	for _, name := range d.placed[:(len(d.placed)-1)/2] {
		d.crash(name)
		d.advance(failoverTime)
	}
	d.expectBatch("daily", d.last(), d.daily-spent+1, 0)
	d.expectBatch("daily", d.last(), d.daily-spent, drillKeys)
	d.restore()
	d.expectBatch("daily", d.last(), 1, 0)
}

// beforeFailover tests that checks wait until a dead owner is replaced, and are charged once.
func (d *drill) beforeFailover() {
	times := d.daily - 1
	d.bind("daily")
	source := "standby"
	if d.crash(d.placed[0]) {
		source = "owner"
	}
	d.emit("take %s policy=daily times=%d parallel via=%s -> admitted=%[2]d share=0", d.key, times, d.last())
	d.advance(failoverTime)
	d.emit("peek %s policy=daily via=%s -> source=%s remaining=1", d.key, d.last(), source)
}

// restartMoved tests that failover also happens if the owner restarts at once at another
// address.
func (d *drill) restartMoved() {
	d.bind("daily")
	d.emit("load %s policy=daily rate=100/s for=1500ms via=%s", d.key, d.last())
	d.emit("kill %s", d.placed[0])
	d.emit("restart %s moved", d.placed[0])
	d.emit("await load of=%s -> errors<=50", d.key)
}

// pausedOwner tests that checks stop waiting for a paused owner.
func (d *drill) pausedOwner() {
	d.bind("daily")
	d.emit("pause %s", d.placed[0])
	d.advance(failoverTime)
	d.emit("take %s policy=daily times=%d via=%s -> standby=%[2]d slowest=0s", d.key, d.daily, d.last())
	d.emit("resume %s", d.placed[0])
	d.restore()
	d.emit("same %s policy=daily -> denied source=owner", d.key)
}

// minority tests I3: the smaller side of a cut admits the sum of its shares, once.
func (d *drill) minority() {
	few := d.few()
	part := d.daily * few / len(d.placed)
	d.bind("daily")
	for _, admitted := range []int{part, 0} {
		d.isolate(few)
		d.advance(failoverTime)
		d.emit("take %s policy=daily times=%d via=%s -> admitted=%d", d.key, d.daily, strings.Join(d.placed[:few], ","), admitted)
		d.restore()
		d.emit("same %s policy=daily -> remaining=%d", d.key, d.daily-part)
	}
}

// conserved tests I3: a conserved limit that is used up before a cut stays so on both sides.
func (d *drill) conserved() {
	d.expectBatch("strict", d.last(), d.daily, drillKeys)
	d.isolate(d.few())
	d.advance(failoverTime)
	d.expectBatch("strict", d.placed[0], 1, 0)
	d.expectBatch("strict", d.last(), 1, 0)
}

// partialHeal tests I3 for a cut that heals in steps: an owner that reconnects to all nodes but
// one does not admit again what was admitted in its place.
func (d *drill) partialHeal() {
	d.isolate(1)
	d.advance(failoverTime)
	d.expectBatch("daily", d.last(), d.daily, drillKeys)
	d.advance(copiedIn)
	d.emit("heal")
	d.emit("cut %s|%s", d.placed[0], d.last())
	d.advance(reconnectTime)
	d.expectBatch("daily", d.placed[1], d.daily/2+1, 0)
	d.restore()
	d.expectBatch("daily", d.placed[0], 1, 0)
}

// changeSides tests I3 for a member that moves from one side of a cut to the other: spent escrow
// stays reserved.
func (d *drill) changeSides() {
	d.bind("strict")
	d.isolate(2)
	d.advance(failoverTime)
	spent := d.daily / len(d.placed) // its own escrow, and the other's too if the two are a quorum
	d.emit("take %s policy=strict times=%d via=%s -> admitted>=%d admitted<=%d", d.key, d.daily, d.placed[0], spent, d.daily*2/len(d.placed))
	d.emit("heal")
	d.isolate(1)
	d.advance(reconnectTime)
	d.emit("take %s policy=strict times=%d via=%s -> admitted<=%d", d.key, d.daily, d.last(), d.daily-spent)
}

// unanswered tests I4: checks whose answers are lost are charged at most once.
func (d *drill) unanswered() {
	times := d.between(2, d.daily/2)
	d.bind("strict")
	d.emit("cut %s>%s", d.placed[0], d.last())
	d.cut = true
	d.emit("take %s policy=strict times=%d parallel via=%s -> admitted=0", d.key, times, d.last())
	d.restore()
	d.emit("same %s policy=strict -> remaining>=%d", d.key, d.daily-times)
}

// longCut tests I13: members find each other again after gossip has forgotten them.
func (d *drill) longCut() {
	if d.left > forgottenIn {
		d.isolate(d.few())
		d.advance(forgottenIn)
		d.restore()
	}
}

// join tests I5: keys that are checked during a handoff over a slow network are counted exactly.
func (d *drill) join() {
	const times = 10 // checks per key
	cost := d.daily / d.between(3, times-1)
	d.emit("delay %dms", d.between(1, 3))
	d.late = true
	d.emit("await health")
	d.emit("load %s policy=daily keys=%d cost=%d rate=500/s for=%v via=all", d.key, drillKeys, cost, times*drillKeys*time.Second/500)
	d.start()
	d.emit("await load of=%s -> errors=0 admitted=%d", d.key, drillKeys*min(d.daily/cost, times))
}

// busy tests I1 and I4 on throttled nodes.
func (d *drill) busy() { d.throttledLoads([]string{"daily", "strict"}, false) }

// cooldown tests that a cooldown lasts its full time, and that retries do not extend it.
func (d *drill) cooldown() {
	d.emit("take %s policy=login times=4 via=all -> admitted=3", d.key)
	d.advance(drillCooldown / 2)
	d.emit("take %s policy=login times=4 via=all -> admitted=0", d.key)
	d.advance(drillCooldown / 2)
	d.emit("take %s policy=login times=4 via=all -> admitted=3", d.key)
}
