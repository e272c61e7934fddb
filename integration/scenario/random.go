package scenario

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"time"
)

// randomTime is how much virtual time a random scenario lasts, not counting the time that its
// steps take.
const randomTime = 60 * time.Second

// Random returns the text of a scenario that is determined by seed. It sends checks for a minute
// while nodes join, leave, crash and pause, and the network fails and heals. Only its drills
// have expectations; the invariants check the rest. Every sixth seed gives the nodes disks,
// which makes a run much slower.
func Random(seed uint64) string {
	g := newGenerator(seed)
	g.disks = seed%6 == 5
	if g.disks {
		g.emit("disks")
	}
	g.policies()
	g.startCluster()
	g.drill()
	for g.left > 0 {
		g.act()
	}
	g.repair()
	g.emit("await agree within=10s")
	g.emit("await load")
	return g.text()
}

func newGenerator(seed uint64) *generator {
	g := &generator{
		random: rand.New(rand.NewPCG(seed, 0)), //nolint:gosec // must be reproducible, not secret
		left:   randomTime,
	}
	g.emit("# random scenario %d", seed)
	g.emit("seed %d", seed)
	return g
}

func (g *generator) text() string { return strings.Join(g.lines, "\n") + "\n" }

// generator writes a scenario. It tracks the cluster's state, so that every step is valid.
type generator struct {
	random *rand.Rand
	lines  []string
	left   time.Duration
	names  []string // of the policies
	disks  bool     // whether the nodes have data directories
	// The nodes by state. Clients never leave gracefully.
	running, paused, killed []string
	throttled               []string // a subset of running
	owners, clients         int      // started so far
	// The current network faults.
	cut, late, lossy, duplicating bool
	slow                          string
	slowed                        bool // whether messages were delayed or lost since the last drill
	// leftUnnoticed is set once a node has left while others may not have noticed. The cluster
	// may then never be healthy again.
	leftUnnoticed bool
	// daily is the limit of the drills' policies. drills counts the drills so far.
	daily, drills int
	// silent lists the killed owners that have no disk and whose hosts do not answer.
	// pinned lists those of them that must restart at their old addresses.
	silent, pinned []string
}

func (g *generator) emit(format string, args ...any) {
	g.lines = append(g.lines, fmt.Sprintf(format, args...))
}

// between returns a random number from low to high, inclusive.
func (g *generator) between(low, high int) int { return low + g.random.IntN(high-low+1) }

func (g *generator) pick(of []string) string { return of[g.random.IntN(len(of))] }

// chance returns true with the given probability in percent.
func (g *generator) chance(percent int) bool { return g.random.IntN(100) < percent }

// advanceUpTo advances time by a random duration from 0.1 to most seconds.
func (g *generator) advanceUpTo(most int) {
	g.advance(time.Duration(g.between(1, most*10)) * 100 * time.Millisecond)
}

func (g *generator) advance(d time.Duration) {
	g.emit("advance %v", d)
	g.left -= d
}

// policies declares one policy of each algorithm, one that is conserved, one with two
// limits, one that lends, and those of the drills.
func (g *generator) policies() {
	n := func(low, high int) int { return g.between(low, high) }
	for _, p := range []string{
		fmt.Sprintf("bucket token_bucket %d/s burst=%d", n(1, 20), n(1, 60)),
		fmt.Sprintf("queue leaky_bucket %d/s burst=%d", n(1, 20), n(0, 20)),
		fmt.Sprintf("window fixed_window %d/%ds", n(1, 60), n(1, 10)),
		fmt.Sprintf("first fixed_window %d/%ds align=first", n(1, 60), n(1, 10)),
		fmt.Sprintf("sliding sliding_window %d/%ds", n(1, 60), n(1, 10)),
		fmt.Sprintf("log sliding_log %d/%ds", n(1, 60), n(1, 10)),
		fmt.Sprintf("conserved fixed_window %d/%ds on_cut=conserve", n(1, 60), n(1, 10)),
	} {
		name, _, _ := strings.Cut(p, " ")
		g.names = append(g.names, name)
		g.emit("policy %s on_unreachable=%s", p, g.pick([]string{"local", "local", "allow", "deny"}))
	}
	g.names = append(g.names, "pair")
	g.emit("policy pair token_bucket %d/s name=narrow", n(1, 5))
	g.emit("policy pair fixed_window %d/%ds name=wide", n(20, 100), n(5, 20))
	g.emit("policy hot token_bucket %d/s burst=%d", n(200, 400), n(40, 100))
	g.daily = n(20, 60)
	g.emit("policy daily fixed_window %d/24h align=first", g.daily)
	g.emit("policy strict fixed_window %d/24h align=first on_cut=conserve", g.daily)
	g.emit("policy login fixed_window 3/1s align=first cooldown=%v", drillCooldown)
}

// nodes starts the cluster.
func (g *generator) nodes() {
	g.owners = g.between(3, 5)
	if g.chance(25) {
		g.clients = g.between(1, 3)
	}
	g.emit("nodes %d clients=%d", g.owners, g.clients)
	for i := range g.owners {
		g.running = append(g.running, fmt.Sprint("n", i+1))
	}
	for i := range g.clients {
		g.running = append(g.running, fmt.Sprint("c", i+1))
	}
}

// startCluster starts the nodes and the loads.
func (g *generator) startCluster() {
	g.nodes()
	for i, name := range g.names {
		g.emit("load u%d policy=%s rate=%d/s for=%v keys=%d via=all", i, name, g.between(3, 20), randomTime, g.between(1, 4))
	}
}
