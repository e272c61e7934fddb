package scenario

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// Where faults pile up, the invariants can only ask for wide bounds. A drill is one fault
// in a cluster in which all is well, whatever it has been through, on keys of its own:
// then the guarantees say to the unit what must come of it.

const (
	// drillKeys is how many keys make it likely that every pair of an owner and a standby
	// has one.
	drillKeys = 60
	// copiedIn is when standbys have what was charged, and actedIn when they act for an
	// owner that is lost and have been paid what was spent until then.
	copiedIn = 100 * time.Millisecond
	actedIn  = time.Second
	// leaseShrinksIn is when the long leases of a slow network have run out.
	leaseShrinksIn = 8 * time.Second
	// backIn is when members reach each other again after a short cut.
	backIn = 3 * time.Second
	// forgottenIn is longer than gossip looks for those it has lost.
	forgottenIn   = 50 * time.Second
	drillCooldown = 4 * time.Second
)

// drill is one of them.
type drill struct {
	*generator
	key    string
	placed []string // the owners, in a random order
}

func (g *generator) drill() bool {
	if g.unheard {
		return false
	}
	if g.restore(); g.slowed {
		g.slowed = false
		g.advance(leaseShrinksIn)
	}
	g.drills++
	d := drill{generator: g, key: fmt.Sprintf("d%d-", g.drills)}
	d.placed = slices.DeleteFunc(slices.Clone(g.running), func(name string) bool { return !strings.HasPrefix(name, "n") })
	if len(d.placed) < 3 {
		return false
	}
	g.random.Shuffle(len(d.placed), func(i, j int) { d.placed[i], d.placed[j] = d.placed[j], d.placed[i] })
	drills := []func(){
		d.crashes, d.firstMoment, d.comeback, d.standstill, d.minority, d.conserved, d.steps, d.changeSides,
		d.unanswered, d.longCut, d.join, d.cooldown, d.busy,
	}
	drills[g.random.IntN(len(drills))]()
	return true
}

// restore undoes everything, and waits until all is well.
func (g *generator) restore() {
	g.mend()
	g.say("await health")
}

// crash kills an owner.
func (d *drill) crash(name string) {
	d.say("kill %s", name)
	d.running, d.killed = without(d.running, name), append(d.killed, name)
}

// part cuts the first few owners off from all other nodes.
func (d *drill) part(few int) {
	others := slices.DeleteFunc(slices.Clone(d.running), func(name string) bool { return slices.Contains(d.placed[:few], name) })
	d.say("cut %s|%s", strings.Join(d.placed[:few], ","), strings.Join(others, ","))
	d.cut = true
}

// few is a number of owners that is less than half of them.
func (d *drill) few() int { return d.between(1, (len(d.placed)-1)/2) }

// last is an owner to which nothing is done.
func (d *drill) last() string { return d.placed[len(d.placed)-1] }

// bind has the key stand for one of the first owner's.
func (d *drill) bind(policy string) { d.say("key %s owner=%s policy=%s", d.key, d.placed[0], policy) }

// askAll asks for cost of each of the drill's keys.
func (d *drill) askAll(policy, via string, cost, admitted int) {
	d.say("batch %s policy=%s keys=%d cost=%d via=%s -> admitted=%d", d.key, policy, drillKeys, cost, via, admitted)
}

// crashes is I6: owners crash one after the other, and what was left is left.
func (d *drill) crashes() {
	spent := d.between(1, d.daily-1)
	d.askAll("daily", d.last(), spent, drillKeys)
	d.advance(copiedIn)
	for _, name := range d.placed[:(len(d.placed)-1)/2] {
		d.crash(name)
		d.advance(actedIn)
	}
	d.askAll("daily", d.last(), d.daily-spent+1, 0)
	d.askAll("daily", d.last(), d.daily-spent, drillKeys)
	d.restore()
	d.askAll("daily", d.last(), 1, 0)
}

// firstMoment: until somebody acts for an owner each asker has its share, which is
// charged afterwards.
func (d *drill) firstMoment() {
	share := d.daily / len(d.placed)
	d.bind("daily")
	d.crash(d.placed[0])
	d.say("take %s policy=daily times=%d parallel via=%s -> admitted=%d", d.key, d.daily, d.last(), share)
	d.advance(actedIn)
	d.say("peek %s policy=daily via=%s -> source=standby remaining=%d", d.key, d.last(), d.daily-share)
}

// comeback: an owner that is back at once at another address is acted for all the same.
func (d *drill) comeback() {
	d.bind("daily")
	d.say("load %s policy=daily rate=100/s for=1500ms via=%s", d.key, d.last())
	d.say("kill %s", d.placed[0])
	d.say("restart %s moved", d.placed[0])
	d.say("await load of=%s -> errors<=50", d.key)
}

// standstill: nobody goes on waiting for an owner that stands still.
func (d *drill) standstill() {
	d.bind("daily")
	d.say("pause %s", d.placed[0])
	d.advance(actedIn)
	d.say("take %s policy=daily times=%d via=%s -> standby=%[2]d slowest=0s", d.key, d.daily, d.last())
	d.say("resume %s", d.placed[0])
	d.restore()
	d.say("same %s policy=daily -> denied source=owner", d.key)
}

// minority is I3: each node on the smaller side of a cut has its share of the limit, once.
func (d *drill) minority() {
	few := d.few()
	part := d.daily / len(d.placed) * few
	d.bind("daily")
	for _, admitted := range []int{part, 0} {
		d.part(few)
		d.advance(actedIn)
		d.say("take %s policy=daily times=%d via=%s -> admitted=%d", d.key, d.daily, strings.Join(d.placed[:few], ","), admitted)
		d.restore()
		d.say("same %s policy=daily -> remaining=%d", d.key, d.daily-part)
	}
}

// conserved is I3 too: what is used up at the instant of a cut is so on both sides.
func (d *drill) conserved() {
	d.askAll("strict", d.last(), d.daily, drillKeys)
	d.part(d.few())
	d.advance(actedIn)
	d.askAll("strict", d.placed[0], 1, 0)
	d.askAll("strict", d.last(), 1, 0)
}

// steps is I3 for a cut that heals in steps: an owner that is back with all but one does not
// admit again what was admitted in its place.
func (d *drill) steps() {
	d.part(1)
	d.advance(actedIn)
	d.askAll("daily", d.last(), d.daily, drillKeys)
	d.advance(copiedIn)
	d.say("heal")
	d.say("cut %s|%s", d.placed[0], d.last())
	d.advance(backIn)
	d.askAll("daily", d.placed[1], d.daily/2+1, 0)
	d.restore()
	d.askAll("daily", d.placed[0], 1, 0)
}

// changeSides is I3 for a member that goes from one side to the other: spent escrow stays reserved.
func (d *drill) changeSides() {
	d.bind("strict")
	d.part(2)
	d.advance(actedIn)
	spent := d.daily / len(d.placed) // its own escrow, and the other's too if the two are a quorum
	d.say("take %s policy=strict times=%d via=%s -> admitted>=%d admitted<=%d", d.key, d.daily, d.placed[0], spent, d.daily*2/len(d.placed))
	d.say("heal")
	d.part(1)
	d.advance(backIn)
	d.say("take %s policy=strict times=%d via=%s -> admitted<=%d", d.key, d.daily, d.last(), d.daily-spent)
}

// unanswered is I4: checks whose answers are lost are charged once at most.
func (d *drill) unanswered() {
	times := d.between(2, d.daily/2)
	d.bind("strict")
	d.say("cut %s>%s", d.placed[0], d.last())
	d.cut = true
	d.say("take %s policy=strict times=%d parallel via=%s -> admitted=0", d.key, times, d.last())
	d.restore()
	d.say("same %s policy=strict -> remaining>=%d", d.key, d.daily-times)
}

// longCut is I13: members find each other that gossip has forgotten.
func (d *drill) longCut() {
	if d.left > forgottenIn {
		d.part(d.few())
		d.advance(forgottenIn)
		d.restore()
	}
}

// join is I5: keys that are asked for while they move, on a network that takes its
// time, are admitted as by one counter.
func (d *drill) join() {
	const times = 10 // each key is asked
	cost := d.daily / d.between(3, times-1)
	d.say("delay %dms", d.between(1, 3))
	d.late = true
	d.say("await health")
	d.say("load %s policy=daily keys=%d cost=%d rate=500/s for=%v via=all", d.key, drillKeys, cost, times*drillKeys*time.Second/500)
	d.start()
	d.say("await load of=%s -> errors=0 admitted=%d", d.key, drillKeys*min(d.daily/cost, times))
}

// busy is I1 and I4 on throttled nodes.
func (d *drill) busy() { d.throttledLoads([]string{"daily", "strict"}, false) }

// cooldown: it lasts for as long as it is to, whoever goes on trying.
func (d *drill) cooldown() {
	d.say("take %s policy=login times=4 via=all -> admitted=3", d.key)
	d.advance(drillCooldown / 2)
	d.say("take %s policy=login times=4 via=all -> admitted=0", d.key)
	d.advance(drillCooldown / 2)
	d.say("take %s policy=login times=4 via=all -> admitted=3", d.key)
}
