package scenario

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// RandomThrottled returns the text of a scenario that is determined by seed, in which the only
// fault is throttling. Every counter must end up charged what was admitted. Even seeds set
// a deadline of 50 ms. Odd seeds have the default, and must be exact throughout.
func RandomThrottled(seed uint64) string {
	g := newGenerator(seed)
	late := seed%2 == 0
	if late {
		g.emit("deadline 50ms")
	}
	g.daily = g.between(20, 60)
	g.emit("policy daily fixed_window %d/24h align=first", g.daily)
	g.emit("policy closed fixed_window %d/24h align=first on_unreachable=deny", g.daily)
	g.emit("policy strict fixed_window %d/24h align=first on_cut=conserve", g.daily)
	g.emit("policy plan quota %d/24h align=first durable", g.daily)
	g.nodes()
	for range 3 {
		g.throttledLoads([]string{"daily", "closed", "strict", "plan"}, late)
	}
	return g.text()
}

// throttle stops one node, or all, for 60 to 80 ms of every 100, each in its own phase.
func (g *generator) throttle() {
	g.throttled = slices.Clone(g.running)
	if g.chance(50) {
		g.throttled = []string{g.pick(g.running)}
	}
	g.slowed = true
	for _, name := range g.throttled {
		g.emit("throttle %s %dms every=100ms", name, g.between(60, 80))
		g.advance(time.Duration(g.between(1, 99)) * time.Millisecond)
	}
}

// unthrottle ends the throttling of the nodes that pass the filter.
func (g *generator) unthrottle(filter func(name string) bool) {
	g.throttled = slices.DeleteFunc(g.throttled, func(name string) bool {
		if filter(name) {
			g.emit("throttle %s 0s", name)
			return true
		}
		return false
	})
}

func everyone(string) bool { return true }

// toggleThrottle starts or ends throttling, as one of the random actions.
func (g *generator) toggleThrottle() bool {
	if len(g.throttled) == 0 {
		g.throttle()
	} else {
		g.unthrottle(everyone)
	}
	return true
}

// throttledLoads throttles nodes and runs loads on new keys, with each policy and with several
// at once. Unless late is set, it expects the owners to decide every check.
func (g *generator) throttledLoads(policies []string, late bool) {
	const keys, lasting = 7, 2 * time.Second
	g.drills++
	several := slices.Clone(policies)
	g.random.Shuffle(len(several), func(i, j int) { several[i], several[j] = several[j], several[i] })
	several = several[:g.between(2, len(several))]
	g.throttle()
	var awaits []string
	for i, p := range append(slices.Clone(policies), strings.Join(several, ",")) {
		key := fmt.Sprintf("t%d-%d-", g.drills, i)
		cost := g.between(1, 3)
		times := 2 * g.between(2, g.daily*3/4/cost) // checks per key; some exceed their limit
		if i == len(policies) {
			times = 2 * g.between(2, g.daily/2/cost) // holds at the limit may deny each other
		}
		g.emit("load %s policy=%s keys=%d cost=%d rate=%d/s for=%v via=all", key, p, keys, cost, keys*times/2, lasting-time.Microsecond)
		await := "await load of=" + key
		if !late {
			await += fmt.Sprintf(" -> errors=0 share=0 admitted=%d", keys*min(times, g.daily/cost))
		}
		awaits = append(awaits, await)
	}
	g.lines = append(g.lines, awaits...)
	g.left -= lasting
	g.unthrottle(everyone)
	g.emit("await health")
	g.emit("await balance -> counters>=%d", keys*(len(policies)+len(several)))
}
