package membership

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/murmurate/murmurate/cluster"
)

const year = 365 * 24 * time.Hour

// clockOffBy gives a node the incarnation that a clock with this error would give it.
func clockOffBy(d time.Duration) func(*Options) {
	return func(o *Options) { o.Incarnation = uint64(time.Now().Add(d).UnixNano()) }
}

// clockIn1970 is clockOffBy for a machine that has lost the date.
func clockIn1970(o *Options) { o.Incarnation = uint64(time.Minute) }

// forgetVisitor has a node join n and leave again, and waits until n has deleted its tombstone.
func (c *testCluster) forgetVisitor(n *testNode, change ...func(*Options)) {
	c.t.Helper()
	visitor := c.start("visitor", 99, []string{gossipAt(n.host).String()}, change...)
	c.await(5*time.Second, "the visitor joins", func() bool { return n.entryOf("visitor").state == cluster.StateActive })
	visitor.leave()
	c.await(5*time.Second, "the visitor leaves", func() bool { return n.entryOf("visitor").state.Gone() })
	time.Sleep(tombstoneLife + time.Minute)
	if slices.Contains(n.entryIDs(), "visitor") {
		c.t.Fatal("the tombstone is still there")
	}
}

// The stranger has never heard of n3, which proves nothing about n3 or the counts on its disk.
func TestStrangerRemovesNoMemberThatIsDown(t *testing.T) {
	for name, stop := range map[string]func(*testNode){"crashed": (*testNode).Close, "stopped": (*testNode).leave} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(c *testCluster) {
				stranger := c.start("stranger", 4, seedsOn(1))
				c.await(5*time.Second, "the stranger serves alone", formed("stranger", stranger))
				c.forgetVisitor(stranger)

				c.network.Cut(host(1), host(4))
				began := clockOffBy(-24 * time.Hour)
				n1 := c.start("n1", 1, nil, began)
				n3 := c.start("n3", 3, seedsOn(1), began, func(o *Options) { o.Keeps = func() bool { return true } })
				c.await(5*time.Second, "the cluster forms", formed("n1 n3", n1, n3))
				stop(n3)
				time.Sleep(time.Minute)

				c.network.Heal()
				c.await(10*time.Second, "the stranger joins", func() bool { return n1.reaches("stranger") })
				c.always(time.Minute, "both wait for n3", func() bool {
					return slices.Contains(n1.View().Holders, "n3") && slices.Contains(stranger.View().Holders, "n3")
				})
			})
		})
	}
}

// A session can bring a new owner's entry before gossip lists its process.
func TestWrongClockRemovesNoNewMember(t *testing.T) {
	for name, tc := range map[string]struct{ visitor, newcomer func(*Options) }{
		"an earlier member was a year ahead": {clockOffBy(year), clockOffBy(0)},
		"the new member is in 1970":          {clockOffBy(0), clockIn1970},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(c *testCluster) {
				n1 := c.start("n1", 1, nil)
				c.forgetVisitor(n1, tc.visitor)
				newcomer := c.start("new", 2, nil, tc.newcomer)
				if err := n1.Merge(newcomer.State()); err != nil {
					c.t.Fatal(err)
				}
				if got := n1.owners(); got != "n1 new" {
					c.t.Errorf("the owners are %q, and the new member's entry is %+v", got, n1.entryOf("new"))
				}
			})
		})
	}
}

// unlistingCore is a cluster.Core whose configuration has never had any other member.
type unlistingCore struct{ droppingCore }

func (unlistingCore) Omits(string) (omits, listedBefore bool) { return true, false }

func TestNamesFromAnOldDiskGoAway(t *testing.T) {
	inBubble(t, func(c *testCluster) {
		var stale []wireEntry
		for i, state := range []cluster.State{cluster.StateActive, cluster.StateActive, cluster.StateActive, cluster.StateLeaving} {
			stale = append(stale, newEntry(fmt.Sprint("old", i), uint64(time.Now().Add(year).UnixNano()), state, 0))
		}
		n1 := c.start("n1", 1, nil)
		n1.settings.Attach(unlistingCore{})
		returned := c.start("n2", 2, seedsOn(1), func(o *Options) { o.Placement = encodePlacement(1, stale) })
		c.await(5*time.Second, "n1 hears of the old names", func() bool { return len(n1.View().Holders) == len(stale)+1 })

		c.await(n1.o.EvictAfter+10*time.Second, "the old names are evicted", func() bool {
			return len(n1.View().Holders) == 1 && len(returned.View().Holders) == 1
		})
		returned.leave()
		time.Sleep(tombstoneLife + time.Minute)
		if ids := n1.entryIDs(); !slices.Equal(ids, []string{"n1"}) {
			c.t.Errorf("n1 remembers %q", ids)
		}
	})
}

// clocksSetBack are the clocks of two runs of one node, of which the later gets the lower incarnation.
var clocksSetBack = map[string]struct{ before, after func(*Options) }{
	"after a year ahead": {clockOffBy(year), clockOffBy(0)},
	"in 1970":            {clockOffBy(0), clockIn1970},
}

// The node has neither a disk nor seeds, so it is active before it hears of its crashed run.
func TestRestartWithoutSeedsWithAClockSetBack(t *testing.T) {
	for name, clock := range clocksSetBack {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(c *testCluster) {
				n1 := c.start("n1", 1, nil, clock.before)
				n2 := c.start("n2", 2, seedsOn(1))
				c.await(5*time.Second, "the cluster forms", formed("n1 n2", n1, n2))
				crashed := n2.entryOf("n1")

				n1.Close()
				n1 = c.start("n1", 1, nil, clock.after)
				if err := n1.pushPull(target{addr: gossipAt(n2.host).String()}); err != nil { // as n2's search does
					c.t.Fatal(err)
				}
				c.await(time.Second, "the new run replaces the crashed one", func() bool {
					return n2.entryOf("n1").supersedes(crashed)
				})
				c.always(30*time.Second, "n1 stays", func() bool { return len(n1.Failed()) == 0 && n2.reaches("n1") })
			})
		})
	}
}

// In a large cluster, gossip lists a crashed run for longer than supersededTimeout.
func TestCrashedRunElsewhereReplacesNobody(t *testing.T) {
	inBubble(t, func(c *testCluster) {
		n1, n2, n3 := c.three()
		ahead := n1.entryOf("n1").incarnation + uint64(year)
		crashedMeta := meta{Member: cluster.Member{
			ID: "n1", Incarnation: ahead, Address: "10.0.0.9:7382", Role: cluster.RoleOwner, State: cluster.StateActive,
		}}
		crashed := &memberlist.Node{Name: "crashed", Addr: host(9).AsSlice(), Port: 7381, Meta: crashedMeta.encode()}

		n1.table.NotifyJoin(crashed)
		c.await(time.Second, "n1 hears of that run", func() bool { return n1.entryOf("n1").incarnation == ahead })
		c.always(4*supersededTimeout, "n1 stays", func() bool { return len(n1.Failed()) == 0 })

		n1.table.NotifyLeave(crashed)
		c.await(5*time.Second, "n1 reclaims its entry", func() bool { return n2.entryOf("n1").incarnation > ahead })
		c.await(2*time.Second, "the probe has ended", func() bool { return n1.sessions.open() == 2 })
		c.always(10*time.Second, "the cluster stays whole", formed("n1 n2 n3", n1, n2, n3))
	})
}
