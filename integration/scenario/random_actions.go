package scenario

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// act emits a random action. If the action returns true, it then advances time.
func (g *generator) act() {
	acts := []func() bool{
		g.burst, g.burst, g.reset, g.peek, g.batch, g.hammer,
		g.cutSome, g.cutSome, g.heal, g.heal,
		g.pause, g.resume, g.kill, g.restart, g.restart,
		g.start, g.stop,
		g.delay, g.lose, g.duplicate, g.slowDown, g.toggleThrottle,
		g.stepClock,
		g.calm, g.drill,
	}
	if acts[g.random.IntN(len(acts))]() {
		g.advanceUpTo(4)
	}
	g.pinSilentNodes()
}

// pinSilentNodes makes the silent nodes restart at their old addresses if faults overlap, because
// the others may then have lost their quorum. Only a new process at the old address shows them that a
// node has died. Otherwise they must wait for evict_after, which is longer than any scenario.
func (g *generator) pinSilentNodes() {
	overlap := g.cut || len(g.killed)+len(g.paused) > 1
	if overlap {
		g.pinned = append(g.pinned, g.silent...)
	}
}

func (g *generator) burst() bool {
	i := g.random.IntN(len(g.names))
	parallel := ""
	if g.chance(50) {
		parallel = " parallel"
	}
	g.emit("take u%d0 policy=%s times=%d cost=%d via=all%s", i, g.names[i], g.between(1, 80), g.between(1, 3), parallel)
	return true
}

// hammer makes two nodes borrow tokens from one bucket during the next action.
func (g *generator) hammer() bool {
	g.emit("load h policy=hot rate=%d/s for=1s via=%s,%s", g.between(250, 900), g.pick(g.running), g.pick(g.running))
	g.advance(300 * time.Millisecond)
	return false // the next action must overlap the load
}

func (g *generator) reset() bool {
	i := g.random.IntN(len(g.names))
	g.emit("reset u%d0 policy=%s via=%s", i, g.names[i], g.pick(g.running))
	return true
}

// peek peeks at one key several times.
func (g *generator) peek() bool {
	i := g.random.IntN(len(g.names))
	for range g.between(1, 5) {
		g.emit("peek u%d0 policy=%s via=%s", i, g.names[i], g.pick(g.running))
	}
	g.emit("same u%d0 policy=%s", i, g.names[i])
	return true
}

// batch checks keys that nothing else uses, because the invariants do not track batches.
func (g *generator) batch() bool {
	i := g.random.IntN(len(g.names))
	g.emit("batch b%d policy=%s keys=%d via=%s", i, g.names[i], g.between(1, 40), g.pick(g.running))
	return true
}

// cutSome splits the nodes into two groups, in one or both directions.
func (g *generator) cutSome() bool {
	all := append(append([]string(nil), g.running...), g.paused...)
	if g.cut || len(all) < 2 {
		return false
	}
	g.random.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	at := g.between(1, len(all)-1)
	g.emit("cut %s%s%s", strings.Join(all[:at], ","), g.pick([]string{"|", "|", ">"}), strings.Join(all[at:], ","))
	g.cut = true
	return true
}

func (g *generator) heal() bool {
	if !g.cut {
		return false
	}
	g.emit("heal")
	g.cut = false
	return true
}

// takeNode removes a random node from g.running and returns it. If owner is set, it picks only
// owners. It always leaves two owners, and reports false if there is no candidate.
func (g *generator) takeNode(owner bool) (string, bool) {
	var owners, choice []string
	for _, name := range g.running {
		if strings.HasPrefix(name, "n") {
			owners = append(owners, name)
		} else if !owner {
			choice = append(choice, name)
		}
	}
	if len(owners) > 2 {
		choice = append(choice, owners...)
	}
	if len(choice) == 0 {
		return "", false
	}
	name := g.pick(choice)
	g.running = without(g.running, name)
	g.unthrottle(func(other string) bool { return other == name })
	if name == g.slow {
		g.slowDown() // ends the slowdown
	}
	return name, true
}

func without(list []string, name string) []string {
	var rest []string
	for _, other := range list {
		if other != name {
			rest = append(rest, other)
		}
	}
	return rest
}

func (g *generator) pause() bool {
	name, ok := g.takeNode(false)
	if ok {
		g.emit("pause %s", name)
		g.paused = append(g.paused, name)
	}
	return ok
}

func (g *generator) resume() bool {
	if len(g.paused) == 0 {
		return false
	}
	name := g.pick(g.paused)
	g.emit("resume %s", name)
	g.paused = without(g.paused, name)
	g.running = append(g.running, name)
	return true
}

func (g *generator) kill() bool {
	name, ok := g.takeNode(false)
	if ok {
		g.crash(name)
	}
	return ok
}

// crash kills a node's process or its machine. It reports whether the node has exited, as opposed
// to staying a member that is down.
func (g *generator) crash(name string) bool {
	g.running = without(g.running, name)
	g.killed = append(g.killed, name)
	if g.chance(30) {
		g.emit("kill %s silent", name)
		isOwner := strings.HasPrefix(name, "n")
		if isOwner && !g.disks {
			g.silent = append(g.silent, name)
		}
		return false
	}
	g.emit("kill %s", name)
	return !g.disks
}

func (g *generator) restart() bool {
	if len(g.killed) == 0 {
		return false
	}
	name := g.pick(g.killed)
	if g.chance(30) && !slices.Contains(g.pinned, name) {
		g.emit("restart %s moved", name)
	} else {
		g.emit("restart %s", name)
	}
	g.killed = without(g.killed, name)
	g.silent = without(g.silent, name)
	g.pinned = without(g.pinned, name)
	g.running = append(g.running, name)
	return true
}

func (g *generator) start() bool {
	if g.owners >= 7 {
		return false
	}
	g.owners++
	name := fmt.Sprint("n", g.owners)
	g.emit("start %s", name)
	g.running = append(g.running, name)
	return true
}

func (g *generator) stop() bool {
	if (g.cut || g.lossy || len(g.paused) > 0) && g.chance(80) {
		return false // the others may not notice, which leaves some keys without an owner
	}
	name, ok := g.takeNode(true)
	if ok {
		g.emit("stop %s", name)
		g.leftUnnoticed = g.leftUnnoticed || g.cut || g.lossy || g.slow != "" || len(g.paused)+len(g.throttled) > 0
	}
	return ok
}

func (g *generator) delay() bool {
	g.late = !g.late
	if g.late {
		g.slowed = true
		g.emit("delay %dms jitter=%dms", g.between(0, 15), g.between(0, 15))
	} else {
		g.emit("delay 0ms")
	}
	return true
}

func (g *generator) lose() bool {
	g.lossy = !g.lossy
	if g.lossy {
		g.slowed = true
		g.emit("loss %d%%", g.between(1, 20))
	} else {
		g.emit("loss 0%%")
	}
	return true
}

func (g *generator) duplicate() bool {
	g.duplicating = !g.duplicating
	if g.duplicating {
		g.emit("duplicate %d%%", g.between(1, 30))
	} else {
		g.emit("duplicate 0%%")
	}
	return true
}

func (g *generator) slowDown() bool {
	if g.slow != "" {
		g.emit("slow %s 0ms", g.slow)
		g.slow = ""
		return true
	}
	g.slow = g.pick(g.running)
	g.slowed = true
	g.emit("slow %s %dms", g.slow, g.between(5, 300))
	return true
}

func (g *generator) stepClock() bool {
	g.emit("clock %s %s%s", g.pick(g.running), g.pick([]string{"1s", "1m", "1h", "25h"}), g.pick([]string{"", " back"}))
	return true
}

// repair ends all faults, and resumes or restarts all paused and killed nodes.
func (g *generator) repair() {
	g.heal()
	g.unthrottle(everyone)
	if g.late {
		g.delay()
	}
	if g.lossy {
		g.lose()
	}
	if g.duplicating {
		g.duplicate()
	}
	if g.slow != "" {
		g.slowDown()
	}
	for g.resume() {
	}
	for g.restart() {
	}
}

// calm ends all faults, waits until the members agree, and lets some time pass.
func (g *generator) calm() bool {
	g.repair()
	g.emit("await agree within=10s")
	g.advanceUpTo(6)
	return true
}
