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

const (
	shiftLimit = 420 // which 3 to 7 members divide without a rest
	shiftKeys  = 120 // of each kind: several for each pair of an owner and a standby
	// shiftNoticed is when sessions that can be up again are, and all know their side.
	shiftNoticed = 4 * time.Second
	// longSplit is the earliest time at which a side without a quorum admits available limits in full.
	// From then on they have no common bound, and a key keeps only the higher of the sides' counts.
	longSplit = 15 * time.Second
)

// Invariants I3 and I13 in docs/internals/cluster-runtime.md:
// Network splits that change their shape, or heal in steps, keep to their bounds,
// and afterwards all that was admitted counts.
func TestShiftingCuts(t *testing.T) {
	testkit.FullOnly(t)
	if race.Enabled {
		t.Skip("whole clusters on virtual time")
	}
	daily := []limiter.Limit{{Algorithm: limiter.FixedWindow, Align: limiter.AlignFirst, Count: shiftLimit, Period: 24 * time.Hour}}
	policies := []policy.Policy{{Name: "available", Limits: daily}, {Name: "conserve", Limits: daily, OnCut: policy.Conserve}}
	for seed := range max(*shiftSeeds, slices.Max(tellingShifts)+1) {
		if seed >= *shiftSeeds && !slices.Contains(tellingShifts, seed) {
			continue
		}
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			size := []int{5, 3, 5, 4, 5, 7, 5, 6}[seed%8]
			log := new(testkit.Log)
			testcluster.RunWith(t, size, testcluster.Options{Seed: seed, Policies: policies, Logger: log.Logger()}, func(t *testing.T, c *testcluster.Cluster) {
				s := shifts{t: t, c: c, random: rand.New(rand.NewPCG(seed, 0)), admitted: make(map[shiftKey][]admission), began: time.Now()}
				s.log = log
				s.play()
				s.judge()
			})
		})
	}
}

// shifts is one run.
type shifts struct {
	t        *testing.T
	c        *testcluster.Cluster
	random   *rand.Rand
	began    time.Time
	reshaped time.Duration // when the last cut began
	admitted map[shiftKey][]admission
	log      *testkit.Log // of all nodes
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

// play asks conserved limits at any moment, and the others when a shape has been noticed.
func (s *shifts) play() {
	time.Sleep(time.Second)
	for range 2 + s.random.IntN(4) {
		s.reshape()
		lasts := shiftNoticed
		if s.random.IntN(3) == 0 {
			lasts = time.Duration(s.random.Int64N(int64(shiftNoticed >> s.random.IntN(5))))
		}
		for end := time.Now().Add(lasts); time.Now().Before(end); time.Sleep(20 * time.Millisecond) {
			s.ask("conserve", 4)
		}
		if lasts == shiftNoticed {
			s.ask("available", 4*shiftKeys)
			time.Sleep(200 * time.Millisecond) // until standbys have that, and debts are paid
		}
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

// reshape cuts some nodes from some or all others, beside the cuts that there are or in
// their place.
func (s *shifts) reshape() {
	var names []string
	for _, i := range s.random.Perm(len(s.c.Nodes())) {
		names = append(names, s.c.Nodes()[i].Name())
	}
	few := 1 + s.random.IntN(len(names)/2)
	some := names[:few]
	others := names[few:]
	if s.random.IntN(3) == 0 {
		others = others[:1+s.random.IntN(len(others))]
	}
	instead := s.random.IntN(4) > 0
	oneWay := s.random.IntN(5) == 0
	if instead {
		s.c.Heal()
	}
	if oneWay {
		s.c.CutOneWay(some, others)
	} else {
		s.c.Cut(some, others)
	}
	s.reshaped = time.Since(s.began)
	s.t.Logf("%v: cut %v from %v (instead: %t, one way: %t)", s.reshaped, some, others, instead, oneWay)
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

func (s *shifts) judge() {
	var breaches []string
	var most int64
	becameLong := s.splitIsLong()
	for key, admissions := range s.admitted {
		var total, atRisk int64
		for _, a := range admissions {
			total += a.units
			if key.policy != "available" || a.source != limiter.SourceShare {
				continue
			}
			// Usage is paid once at most, and that may have met the next cut. If the split then became long,
			// it was paid to its own side, and a key keeps only the higher of the sides' counts.
			if a.at < s.reshaped || becameLong {
				atRisk += a.units
			}
		}
		most = max(most, total)
		d, err := s.c.Nodes()[0].Peek(s.t.Context(), key.policy, key.String())
		counted := shiftLimit - d.Remaining
		var breach string
		switch conserved := key.policy == "conserve"; {
		case err != nil || d.Source >= limiter.SourceStandby:
			breach = fmt.Sprintf("not back with its owner (%v, %v)", d.Source, err)
		case conserved && total > shiftLimit, total > 3*shiftLimit: // the limit, all sides' parts, and all askers' shares
			breach = "too much"
		case counted < min(total-atRisk, shiftLimit):
			breach = "forgotten"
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
