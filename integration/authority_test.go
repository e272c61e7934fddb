package integration

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/murmurate/murmurate/integration/internal/recovery"
	"github.com/murmurate/murmurate/internal/base/race"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/ring"
	"github.com/murmurate/murmurate/testcluster"
)

var authoritySeeds = flag.Uint64("authority-seeds", 1, "how many seeds TestOneAuthority plays")

// longerThanAnySplit is the EvictAfter for random splits, which can add up to more than 15 s. By
// default, each side then admits whole limits, and the bounds of shorter splits no longer apply.
const longerThanAnySplit = time.Hour

// Invariants I3 and I4 in design/cluster-runtime.md:
// At no instant do two nodes decide for a key by its whole limit, however the
// network falls apart, nodes crash and come back, here or elsewhere.
func TestOneAuthority(t *testing.T) {
	testkit.FullOnly(t)
	if race.Enabled {
		t.Skip("whole clusters on virtual time")
	}
	for seed := range *authoritySeeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			options := testcluster.Options{Seed: seed}
			if seed > 0 { // the first seed has no long split, and tests the defaults
				options.EvictAfter = longerThanAnySplit
			}
			testcluster.RunWith(t, 5, options, func(t *testing.T, c *testcluster.Cluster) {
				quarrels(t, c, rand.New(rand.NewPCG(seed, 0)))
			})
		})
	}
}

// quarrels has something happen to the cluster every so often, and looks who decides
// all the time.
func quarrels(t *testing.T, c *testcluster.Cluster, random *rand.Rand) {
	defer recovery.Require(t, c)
	names := []string{"n1", "n2", "n3", "n4", "n5"}
	ruled := 0
	looks := 0
	for range 40 {
		random.Shuffle(len(names), func(i, j int) { names[i], names[j] = names[j], names[i] })
		some := names[:1+random.IntN(2)]
		others := names[2+random.IntN(2):]
		dead := ""
		switch random.IntN(5) {
		case 0:
			c.Cut(some, others)
		case 1:
			c.CutOneWay(some, others)
		case 2:
			c.Delay(time.Duration(random.IntN(60))*time.Millisecond, 10*time.Millisecond)
		case 3:
			dead = names[0]
			c.Kill(dead)
		default:
			c.Heal()
			c.Delay(0, 0)
		}
		for end := time.Now().Add(time.Duration(random.IntN(3000)) * time.Millisecond); time.Now().Before(end); time.Sleep(3 * time.Millisecond) {
			for p := looks % 97; p < ring.Partitions; p += 97 {
				var rule []string
				for _, n := range c.Nodes() {
					if rules(n.Node, p) {
						rule = append(rule, n.Name())
					}
				}
				if len(rule) > 1 {
					t.Fatalf("%v decide for partition %d at one time", rule, p)
				}
				ruled += len(rule)
			}
			looks++
		}
		if dead != "" {
			c.Heal() // so that it can join
			if random.IntN(2) == 0 {
				c.Move(dead)
			}
			c.Restart(dead)
		}
	}
	if least := looks * ring.Partitions / 97 / 4; ruled < least {
		t.Errorf("somebody decided for %d of %d partitions looked at: too few to tell anything", ruled, 4*least)
	}
}
