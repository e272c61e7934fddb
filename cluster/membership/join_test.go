package membership

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/murmurate/murmurate/cluster"
)

func TestJoinEndsWhileTheViewKeepsChanging(t *testing.T) {
	inBubble(t, func(c *testCluster) {
		c.three()
		n := c.start("new", 4, seedsOn(1))
		for i := range 15 {
			c.start(fmt.Sprint("x", i), 10+i, seedsOn(4))
			time.Sleep(200 * time.Millisecond)
		}
		if r := n.Readiness(); !r.Ready {
			c.t.Errorf("after 3 s: %+v", r)
		}
	})
}

func TestJoinIgnoresADeadMemberThatGossipLists(t *testing.T) {
	inBubble(t, func(c *testCluster) {
		_, _, n3 := c.three()
		n3.Close()
		n := c.start("new", 4, seedsOn(1, 3))
		c.await(3*time.Second, "the new node is ready", func() bool { return n.Readiness().Ready })
	})
}

func TestSilentSeedsHideNoLiveOne(t *testing.T) {
	inBubble(t, func(c *testCluster) {
		n1 := c.start("n1", 1, nil)
		seeds := []int{1}
		for silent := 10; silent < 110; silent++ {
			c.network.Cut(host(2), host(silent))
			seeds = append(seeds, silent)
		}
		n2 := c.start("n2", 2, seedsOn(seeds...))
		c.await(3*time.Second, "n2 joins", formed("n1 n2", n1, n2))
	})
}

// droppingCore is a cluster.Core that has dropped the member of its name.
type droppingCore string

func (droppingCore) Evict(string, bool) error { return nil }

func (droppingCore) InCluster() bool { return true }

func (c droppingCore) Omits(name string) (omits, listedBefore bool) { return name == string(c), true }

func TestDroppedNameLeavesBeforeGossipNotices(t *testing.T) {
	inBubble(t, func(c *testCluster) {
		n1, n2, n3 := c.three()
		n1.settings.Attach(droppingCore("n3"))
		n3.Close()
		c.await(1500*time.Millisecond, "n3 leaves the ring", formed("n1 n2", n1, n2))
	})
}

func TestDroppedNameThatIsAliveReturnsForGood(t *testing.T) {
	inBubble(t, func(c *testCluster) {
		n1, n2, n3 := c.three()
		n1.settings.Attach(droppingCore("n3"))
		c.rejects.Store(true)
		c.network.Cut(n1.host, n3.host)
		time.Sleep(10 * time.Second)
		reclaimed := n3.entryOf("n3")
		c.always(20*time.Second, "n3 keeps its entry", func() bool { return n2.entryOf("n3") == reclaimed })
	})
}

func TestDroppedNameThatIsOnlySlowStays(t *testing.T) {
	inBubble(t, func(c *testCluster) {
		n1, _, n3 := c.three()
		n1.settings.Attach(droppingCore("n3"))
		before := n1.entryOf("n3")
		c.network.Cut(n1.host, n3.host)
		c.always(10*time.Second, "n3 keeps its entry", func() bool { return n1.entryOf("n3") == before })
	})
}

func TestDroppedNameThatHasJustRestartedStays(t *testing.T) {
	inBubble(t, func(c *testCluster) {
		n1, _, _ := c.three()
		n1.settings.Attach(droppingCore("n4"))
		announced := entry{1, cluster.StateActive}
		if err := n1.Merge(encodePlacement(1, []wireEntry{{id: "n4", entry: announced}})); err != nil {
			t.Fatal(err)
		}
		c.always(1500*time.Millisecond, "n4 keeps its entry", func() bool { return n1.entryOf("n4") == announced })
		c.await(2*time.Second, "n4 is evicted, since gossip never lists it", func() bool { return n1.entryOf("n4").state.Gone() })
	})
}

func TestJoinIsNotRelayed(t *testing.T) {
	inBubble(t, func(c *testCluster) {
		counter := &dialCounter{addr: gossipAt(host(2)).String()}
		n1 := c.start("n1", 1, nil, func(o *Options) {
			counter.Transport = o.Transport
			o.Transport = counter
		})
		n2 := c.start("n2", 2, seedsOn(1))
		c.await(3*time.Second, "n2 joins", formed("n1 n2", n1, n2))
		c.start("n3", 3, seedsOn(1))
		time.Sleep(joiningTick)
		// A session brings the new owner's entry before gossip does.
		if err := n1.Merge(encodePlacement(1, []wireEntry{{id: "n3", entry: entry{1, cluster.StateActive}}})); err != nil {
			c.t.Fatal(err)
		}
		time.Sleep(time.Second)
		if dials := counter.dials.Load(); dials != 0 {
			c.t.Errorf("n1 opened %d streams to n2", dials)
		}
	})
}

// Two Kubernetes namespaces have the same names for pods and seeds.
func TestSearchPassesOverANamesake(t *testing.T) {
	resolveTo := func(n int) func(*Options) {
		return func(o *Options) {
			o.Resolve = func(context.Context, string) ([]netip.Addr, error) { return []netip.Addr{host(n)}, nil }
		}
	}
	inBubble(t, func(c *testCluster) {
		production := c.start("p", 1, nil)
		staging := c.start("s", 9, nil)
		web := c.start("web", 2, []string{"peers"}, resolveTo(1))
		c.await(3*time.Second, "production forms", formed("p web", production, web))
		web.Close()
		web = c.start("web", 2, []string{"peers"}, resolveTo(9))
		c.await(3*time.Second, "staging forms", formed("s web", staging, web))
		c.always(time.Minute, "it stays apart", formed("s web", staging, web))
	})
}

func TestAMistypedSeedIsLogged(t *testing.T) {
	inBubble(t, func(c *testCluster) {
		c.start("n1", 1, []string{"pears"}, func(o *Options) {
			o.Resolve = func(context.Context, string) ([]netip.Addr, error) { return nil, errors.New("no such host") }
		})
		time.Sleep(30 * time.Second)
		if lines := c.log.Lines("cannot join a seed yet", "seed=pears", "cannot be resolved"); len(lines) != 1 {
			t.Errorf("the node warns %d times in 30 s, want once:\n%s", len(lines), c.log)
		}
	})
}

func TestRestartIsFoundAfterItsSeedIsGone(t *testing.T) {
	inBubble(t, func(c *testCluster) {
		n1 := c.start("n1", 1, nil)
		n2 := c.start("n2", 2, seedsOn(1))
		n3 := c.start("n3", 3, seedsOn(1))
		c.await(5*time.Second, "three nodes form a cluster", formed("n1 n2 n3", n1, n2, n3))
		n1.leave()
		n2.Close()
		time.Sleep(2 * time.Second)
		n2 = c.start("n2", 2, seedsOn(1))
		c.await(3*time.Second, "n3 finds n2", formed("n2 n3", n2, n3))
	})
}

// fixedMeta is the delegate of a plain memberlist.
type fixedMeta struct {
	delegate
	meta meta
}

func (d fixedMeta) NodeMeta(int) []byte { return d.meta.encode() }

// Release 0.3 uses memberlist's transport as it is, and has no bootSeparator in its gossip name.
func TestRefusesANodeOfRelease03(t *testing.T) {
	inBubble(t, func(c *testCluster) {
		n1 := c.start("n1", 1, nil)
		at := gossipAt(host(2))
		transport, err := c.network.Host(at.Addr()).ListenGossip(at.Port())
		if err != nil {
			c.t.Fatal(err)
		}
		config := gossipConfig(&n1.o, "old.abcdefghijkl", addresses{bind: at, advertise: at}, transport)
		config.Logger = newGossipLogger(n1.o.Logger, nil)
		config.Delegate = fixedMeta{delegate{n1.Membership}, meta{
			protocols: [2]uint8{3, 3}, shared: 1,
			Member: cluster.Member{ID: "old", Incarnation: 1, Address: "10.0.0.2:7382", Role: cluster.RoleOwner, State: cluster.StateActive},
		}}
		old, err := memberlist.Create(config)
		if err != nil {
			c.t.Fatal(err)
		}
		defer old.Shutdown()
		_, _ = old.Join(seedsOn(1)) // memberlist does not tell the caller of a refusal
		c.await(time.Second, "n1 says how to upgrade", func() bool { return c.log.Contains("stop every such node and then upgrade it") })
		c.always(time.Minute, "n1 stays alone", formed("n1", n1))
	})
}

// incompatibleSession is a session to a node of release 0.4 to 0.6.
type incompatibleSession struct{ cluster.Peer }

func (incompatibleSession) Reachable() bool    { return false }
func (incompatibleSession) Incompatible() bool { return true }

func TestReadinessNamesANodeOfAnOldRelease(t *testing.T) {
	inBubble(t, func(c *testCluster) {
		c.start("old", 1, nil)
		n := c.start("new", 2, seedsOn(1), func(o *Options) {
			connect := o.Connect
			o.Connect = func(m cluster.Member) cluster.Peer { return incompatibleSession{connect(m)} }
		})
		const advice = "old runs a release too far from this node's: if that is 0.6 or earlier, stop every such node and then upgrade it"
		c.await(time.Second, "the new node says how to upgrade", func() bool {
			peers := n.Readiness().Conditions[2]
			return !peers.OK && strings.Contains(peers.Detail, advice)
		})
	})
}

// lateDNS makes every name resolve to the n-th host, but only after half a minute.
func lateDNS(n int) func(*Options) {
	published := time.Now().Add(30 * time.Second)
	return func(o *Options) {
		o.Resolve = func(context.Context, string) ([]netip.Addr, error) {
			if time.Now().Before(published) {
				return nil, errors.New("no such host")
			}
			return []netip.Addr{host(n)}, nil
		}
	}
}

func TestPeersThatAreFoundLateMustStillBeJoined(t *testing.T) {
	inBubble(t, func(c *testCluster) {
		c.start("old", 1, nil)
		n := c.start("new", 2, []string{"peers"}, lateDNS(1))
		// The core has started a cluster of its own, in which the node is settled.
		n.settings.Assign(n.rings.lone)
		c.await(35*time.Second, "the node finds its peer", func() bool { return n.reaches("old") })
		c.always(5*time.Second, "the node is not ready", func() bool { return !n.Readiness().Ready })

		n.settings.Assign(n.View().Placement)
		c.await(time.Second, "the node is ready", func() bool { return n.Readiness().Ready })
	})
}
