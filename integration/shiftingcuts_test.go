package integration

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/base/race"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

var shiftSeeds = flag.Uint64("shifts", 0, "how many seeds TestShiftingCuts plays besides those that have found faults")

// tellingShifts are seeds that are always played, because they have found faults.
var tellingShifts = []uint64{21, 46, 159, 287, 410}

// longShifts are seeds that are always played with a long split at the end.
var longShifts = []uint64{0, 1, 3}

const (
	shiftLimit = 420 // which 3 to 7 members divide without a rest
	shiftKeys  = 120 // of each kind: several for each pair of an owner and a standby
	// shiftNoticed is when sessions that can be up again are, and all know their side.
	shiftNoticed = 4 * time.Second
	// longSplit is the earliest time at which a side without a quorum admits available limits in full.
	// From then on they have no common bound, and a key keeps only the higher of the sides' counts.
	longSplit = 15 * time.Second
)

// Invariants I3 and I13 in design/cluster-runtime.md:
// Network splits that change their shape, or heal in steps, keep to their bounds,
// and afterwards all that was admitted counts. After a long split, a key keeps the highest count of any side.
func TestShiftingCuts(t *testing.T) {
	testkit.FullOnly(t)
	if race.Enabled {
		t.Skip("whole clusters on virtual time")
	}
	for seed := range max(*shiftSeeds, slices.Max(tellingShifts)+1) {
		if seed < *shiftSeeds || slices.Contains(tellingShifts, seed) {
			t.Run(fmt.Sprint(seed), func(t *testing.T) { runShifts(t, seed, (*shifts).play) })
		}
		if seed < *shiftSeeds || slices.Contains(longShifts, seed) {
			t.Run(fmt.Sprint("long_", seed), func(t *testing.T) { runShifts(t, seed, (*shifts).playLong) })
		}
	}
}

// runShifts starts a cluster, lets play split it, heals it, and judges the counts.
func runShifts(t *testing.T, seed uint64, play func(*shifts)) {
	t.Helper()
	t.Parallel()
	daily := []limiter.Limit{{Algorithm: limiter.FixedWindow, Align: limiter.AlignFirst, Count: shiftLimit, Period: 24 * time.Hour}}
	policies := []policy.Policy{{Name: "available", Limits: daily}, {Name: "conserve", Limits: daily, OnCut: policy.Conserve}}
	size := []int{5, 3, 5, 4, 5, 7, 5, 6}[seed%8]
	log := new(testkit.Log)
	testcluster.RunWith(t, size, testcluster.Options{Seed: seed, Policies: policies, Logger: log.Logger()}, func(t *testing.T, c *testcluster.Cluster) {
		s := &shifts{
			t: t, c: c, log: log, random: rand.New(rand.NewPCG(seed, 0)), began: time.Now(),
			admitted: make(map[shiftKey][]admission), shown: make(map[shiftKey]int64), broken: make(map[[2]string]bool),
		}
		time.Sleep(time.Second)
		play(s)
		s.heal()
		s.judge()
	})
}

// shifts is one run.
type shifts struct {
	t        *testing.T
	c        *testcluster.Cluster
	random   *rand.Rand
	began    time.Time
	reshaped time.Duration // when the last cut began
	admitted map[shiftKey][]admission
	// shown is the highest count that a side's owner reported at the end of a long split.
	shown map[shiftKey]int64
	// broken has the pairs of nodes that the latest shape separates, in both orders.
	broken map[[2]string]bool
	log    *testkit.Log // of all nodes
}

// shiftKey is a key of which all is taken that there is, or only a unit now and then.
type shiftKey struct {
	policy string
	greedy bool
	number int
}

func (k shiftKey) String() string { return fmt.Sprintf("%s-%t-%d", k.policy, k.greedy, k.number) }

type admission struct {
	at     time.Duration
	via    string
	source limiter.Source
	units  int64
}

func (a admission) String() string {
	return fmt.Sprintf("\n\t%v: %d through %s, by %v", a.at, a.units, a.via, a.source)
}

// play goes through a few shapes, most of which last until they have been noticed.
func (s *shifts) play() {
	for range 2 + s.random.IntN(4) {
		s.cut(s.randomShape())
		s.askFor(s.randomDuration())
	}
}

// playLong ends with a shape that lasts until a side admits whole limits. That side then has
// up to a few seconds to charge its share usage to its own counters.
func (s *shifts) playLong() {
	for range s.random.IntN(3) {
		s.cut(s.randomShape())
		s.askFor(s.randomDuration())
	}

	last := s.randomShape()
	last.others = slices.Concat(last.others, last.spared) // so that some side has no quorum
	s.cut(last)
	s.askFor(shiftNoticed)

	for !s.splitIsLong() {
		if time.Since(s.began) > s.reshaped+2*longSplit {
			s.t.Fatal("no side admits whole limits")
		}
		time.Sleep(10 * time.Millisecond)
	}
	time.Sleep(s.upTo(shiftNoticed >> s.random.IntN(6)))
}

// randomDuration returns how long a shape lasts.
func (s *shifts) randomDuration() time.Duration {
	if s.random.IntN(3) == 0 {
		return s.upTo(shiftNoticed >> s.random.IntN(5))
	}
	return shiftNoticed
}

func (s *shifts) upTo(d time.Duration) time.Duration {
	return time.Duration(s.random.Int64N(int64(d)))
}

// askFor asks conserved limits for as long as a shape lasts, and then the others if it has been noticed.
func (s *shifts) askFor(lasts time.Duration) {
	for end := time.Now().Add(lasts); time.Now().Before(end); time.Sleep(20 * time.Millisecond) {
		s.ask("conserve", 4)
	}
	if lasts == shiftNoticed {
		s.ask("available", 4*shiftKeys)
		time.Sleep(200 * time.Millisecond) // until standbys have that, and debts are paid
	}
}

// heal ends the split, and asks conserved limits while the cluster recovers.
func (s *shifts) heal() {
	if s.splitIsLong() {
		s.peekAtSides()
	}
	s.c.Heal()
	s.t.Logf("%v: healed", time.Since(s.began))
	for end := time.Now().Add(10 * time.Second); time.Now().Before(end); time.Sleep(20 * time.Millisecond) {
		s.ask("conserve", 1)
	}
}

// splitIsLong reports whether a side has been without a quorum for so long that it may admit whole limits.
// A seed does not settle that, because the cuts also depend on how long the calls take.
func (s *shifts) splitIsLong() bool {
	return time.Since(s.began) >= longSplit && s.log.Contains("no majority has returned")
}

// shape cuts some nodes from others, beside the cuts that there are or instead of them.
type shape struct {
	some, others, spared []string
	instead, oneWay      bool
}

func (s *shifts) randomShape() shape {
	var names []string
	for _, i := range s.random.Perm(len(s.c.Nodes())) {
		names = append(names, s.c.Nodes()[i].Name())
	}
	few := 1 + s.random.IntN(len(names)/2)
	end := len(names)
	if s.random.IntN(3) == 0 {
		end = few + 1 + s.random.IntN(len(names)-few)
	}
	return shape{
		some: names[:few], others: names[few:end], spared: names[end:],
		instead: s.random.IntN(4) > 0, oneWay: s.random.IntN(5) == 0,
	}
}

func (s *shifts) cut(next shape) {
	if next.instead {
		s.c.Heal()
		clear(s.broken)
	}
	if next.oneWay {
		s.c.CutOneWay(next.some, next.others)
	} else {
		s.c.Cut(next.some, next.others)
	}
	for _, a := range next.some {
		for _, b := range next.others {
			s.broken[[2]string{a, b}] = true
			s.broken[[2]string{b, a}] = true
		}
	}
	s.reshaped = time.Since(s.began)
	s.t.Logf("%v: cut %v from %v (instead: %t, one way: %t)", s.reshaped, next.some, next.others, next.instead, next.oneWay)
}

// sideOf names a node's side in the latest shape. Nodes that reach the same nodes are on the same side.
func (s *shifts) sideOf(name string) string {
	var reached []string
	for _, n := range s.c.Nodes() {
		if !s.broken[[2]string{name, n.Name()}] {
			reached = append(reached, n.Name())
		}
	}
	return fmt.Sprint(reached)
}

// peekAtSides asks one node of each side for the counts of the available keys.
func (s *shifts) peekAtSides() {
	asked := make(map[string]bool)
	for _, via := range s.c.Nodes() {
		side := s.sideOf(via.Name())
		if asked[side] {
			continue
		}
		asked[side] = true
		for number := range shiftKeys {
			for _, greedy := range []bool{false, true} {
				key := shiftKey{"available", greedy, number}
				d, err := via.Peek(s.t.Context(), key.policy, key.String())
				if err == nil && d.Source == limiter.SourceOwner { // a share does not show the side's count
					s.shown[key] = max(s.shown[key], shiftLimit-d.Remaining)
				}
			}
		}
	}
}

// ask takes of so many keys, each through any node.
func (s *shifts) ask(policyName string, keys int) {
	nodes := s.c.Nodes()
	for range keys {
		if policyName == "available" && s.splitIsLong() {
			return
		}
		via := nodes[s.random.IntN(len(nodes))]
		key := shiftKey{policyName, s.random.IntN(2) == 0, s.random.IntN(shiftKeys)}
		cost := int64(1)
		if key.greedy {
			cost = int64(shiftLimit / len(nodes))
		}
		a := admission{at: time.Since(s.began), via: via.Name()}
		for a.units == 0 || key.greedy {
			d, _ := via.AllowN(s.t.Context(), policyName, key.String(), cost) // an error comes with a decision
			if !d.Allowed {
				break
			}
			a.units += cost
			a.source = d.Source
		}
		if a.units > 0 {
			s.admitted[key] = append(s.admitted[key], a)
		}
	}
}

// leastCount returns what a key must count once the split has healed.
func (s *shifts) leastCount(key shiftKey, becameLong bool) int64 {
	var byOwners, byShares, atRisk int64
	bySide := make(map[string]int64) // in the last shape
	for _, a := range s.admitted[key] {
		inLastShape := a.at >= s.reshaped
		if inLastShape {
			bySide[s.sideOf(a.via)] += a.units
		}
		switch {
		case key.policy == "conserve" || a.source != limiter.SourceShare:
			byOwners += a.units
		case inLastShape:
			byShares += a.units
		default:
			atRisk += a.units // share usage is reported at most once, and the next cut may have interrupted that
		}
	}
	if key.policy == "conserve" || !becameLong {
		return byOwners + byShares
	}

	// Each side has charged its share usage to its own counter, and the key keeps the highest of those.
	// If a report reached an owner just as that was cut off, its side shows the usage, but the key can lose it.
	least := max(byOwners, s.shown[key]-atRisk)
	for _, units := range bySide {
		least = max(least, units)
	}
	return least
}

func (s *shifts) judge() {
	var breaches []string
	var most int64
	becameLong := s.splitIsLong()
	for key, admissions := range s.admitted {
		var total int64
		for _, a := range admissions {
			total += a.units
		}
		least := min(s.leastCount(key, becameLong), shiftLimit)
		most = max(most, total)
		d, err := s.c.Nodes()[0].Peek(s.t.Context(), key.policy, key.String())
		counted := shiftLimit - d.Remaining
		var breach string
		switch conserved := key.policy == "conserve"; {
		case err != nil || d.Source >= limiter.SourceStandby:
			breach = fmt.Sprintf("not back with its owner (%v, %v)", d.Source, err)
		case conserved && total > shiftLimit, total > 3*shiftLimit: // the limit, all sides' parts, and all askers' shares
			breach = "too much"
		case counted < least:
			breach = fmt.Sprintf("forgotten (want at least %d)", least)
		case !conserved && counted > total: // a conserved check that has failed may have been charged
			breach = "doubled"
		default:
			continue
		}
		breaches = append(breaches, fmt.Sprintf("%s: %v was admitted %d, and counts %d: %v", breach, key, total, counted, admissions))
	}
	s.t.Logf("at most %.2f times the limit", float64(most)/shiftLimit)
	if len(breaches) > 0 {
		s.t.Errorf("%d of %d keys, such as\n%s\n%s", len(breaches), len(s.admitted), slices.Min(breaches), slices.Max(breaches))
	}
	if len(s.admitted) < shiftKeys {
		s.t.Errorf("only %d keys were admitted: too few to tell anything", len(s.admitted))
	}
}
