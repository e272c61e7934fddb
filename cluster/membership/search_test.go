package membership

import (
	"fmt"
	"net"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/testkit"
)

// A node without seeds serves alone as soon as it restarts, so the others have to find it.
func TestRestartWithoutSeedsIsFoundSoon(t *testing.T) {
	testkit.FullOnly(t)
	crash := (*testNode).Close
	leave := (*testNode).leave
	for _, tc := range []struct {
		name   string
		stop   func(*testNode)
		down   time.Duration
		within time.Duration
	}{
		{"left", leave, 0, time.Second},
		{"left, for 5 s", leave, 5 * time.Second, time.Second},
		{"left, for 25 s", leave, 25 * time.Second, time.Second},
		{"left, for a minute", leave, time.Minute, rejoinInterval + rejoinJitter},
		// However soon the node is back, its sessions stay down this long.
		{"crashed", crash, readyTick + 50*time.Millisecond, time.Second},
		{"crashed, for 5 s", crash, 5 * time.Second, time.Second},
		{"crashed, for 30 s", crash, 30 * time.Second, time.Second},
		{"crashed, for a minute", crash, time.Minute, rejoinInterval + rejoinJitter},
	} {
		t.Run(tc.name, func(t *testing.T) {
			inBubble(t, func(c *testCluster) {
				n1 := c.start("n1", 1, nil)
				n2 := c.start("n2", 2, seedsOn(1))
				n3 := c.start("n3", 3, seedsOn(1))
				c.await(10*time.Second, "three nodes form a cluster", formed("n1 n2 n3", n1, n2, n3))
				tc.stop(n1)
				time.Sleep(tc.down)
				n1 = c.start("n1", 1, nil)
				took := c.await(tc.within, "one cluster", formed("n1 n2 n3", n1, n2, n3))
				t.Logf("found after %v", took)
				c.await(time.Second, "no search is left", func() bool { return n2.searchCount()+n3.searchCount() == 0 })
				c.always(time.Minute, "it stays so", formed("n1 n2 n3", n1, n2, n3))
			})
		})
	}
}

// Two crashes, one soon after the other: gossip still lists both runs.
func TestCrashLoopWithoutSeedsIsFoundSoon(t *testing.T) {
	inBubble(t, func(c *testCluster) {
		n1 := c.start("n1", 1, nil)
		n2 := c.start("n2", 2, seedsOn(1))
		n3 := c.start("n3", 3, seedsOn(1))
		c.await(10*time.Second, "three nodes form a cluster", formed("n1 n2 n3", n1, n2, n3))
		for range 3 {
			n1.Close()
			time.Sleep(readyTick + 50*time.Millisecond)
			n1 = c.start("n1", 1, nil)
			c.await(time.Second, "one cluster", formed("n1 n2 n3", n1, n2, n3))
			time.Sleep(readyTick + 50*time.Millisecond) // the others see its session up
		}
	})
}

// searchCount is the number of addresses that n tries at present.
func (n *testNode) searchCount() int {
	n.mu.Lock()
	defer n.mu.Unlock()
	return len(n.searches)
}

// dialCounter counts the streams that a node opens to one address.
type dialCounter struct {
	memberlist.Transport
	addr  string
	dials atomic.Int64
}

func (d *dialCounter) DialTimeout(addr string, timeout time.Duration) (net.Conn, error) {
	if addr == d.addr {
		d.dials.Add(1)
	}
	return d.Transport.DialTimeout(addr, timeout)
}

func TestMemberThatLeftForGoodCostsLittle(t *testing.T) {
	testkit.FullOnly(t)
	inBubble(t, func(c *testCluster) {
		counter := &dialCounter{addr: gossipAt(host(2)).String()}
		n1 := c.start("n1", 1, nil, func(o *Options) {
			counter.Transport = o.Transport
			o.Transport = counter
		})
		n2 := c.start("n2", 2, seedsOn(1))
		n3 := c.start("n3", 3, seedsOn(1))
		c.await(10*time.Second, "three nodes form a cluster", formed("n1 n2 n3", n1, n2, n3))
		n2.leave()
		before := counter.dials.Load()
		c.log.Reset()
		time.Sleep(searchLife + time.Second)
		tries := counter.dials.Load() - before
		if least, most := int64(searchLife/(searchInterval+searchJitter)), int64(searchLife/searchInterval); tries < least || tries > most {
			t.Errorf("tried %d times, want %d to %d", tries, least, most)
		}
		time.Sleep(time.Hour)
		if n := counter.dials.Load() - before; n != tries || n1.searchCount() != 0 {
			t.Errorf("%d more tries in the next hour, %d searches", n-tries, n1.searchCount())
		}
		if n := len(c.log.Lines("node=n1")); n > 2 {
			t.Errorf("logged %d lines about it:\n%s", n, c.log)
		}
	})
}

// A node on its way out answers for as long as it listens, and is not taken
// back.
func TestSearchDoesNotDisturbANodeThatIsLeaving(t *testing.T) {
	inBubble(t, func(c *testCluster) {
		n1, n2, n3 := c.three()
		ctx := c.t.Context()
		if err := n2.Drain(ctx); err != nil {
			t.Fatal(err)
		}
		n2.retire(cluster.StateLeft)
		n2.broadcastState(ctx)
		n2.leaveGossip(ctx)
		c.await(time.Second, "the others look for it", func() bool { return n1.searchCount() == 1 && n3.searchCount() == 1 })
		c.always(searchLife+10*time.Second, "it stays away", func() bool {
			return formed("n1 n3", n1, n3)() && n2.owners() == "n1 n3" && len(n1.table.boots()) == 1 && len(n3.table.boots()) == 1
		})
		if n := n1.searchCount() + n3.searchCount(); n != 0 {
			t.Errorf("%d searches are left", n)
		}
		n2.leave()
		n2 = c.start("n2", 2, seedsOn(1))
		c.await(5*time.Second, "it comes back", formed("n1 n2 n3", n1, n2, n3))
	})
}

func TestSearchesAreBounded(t *testing.T) {
	inBubble(t, func(c *testCluster) {
		n := c.start("n1", 1, nil)
		for i := range 10 * maxSearches {
			n.table.gone = append(n.table.gone, boot{
				name: fmt.Sprint(i), gossip: gossipAt(host(10 + i)).String(), Member: cluster.Member{ID: fmt.Sprint(i), Role: cluster.RoleOwner},
			})
		}
		n.refresh(c.t.Context())
		if got := n.searchCount(); got != maxSearches {
			t.Errorf("%d searches, want %d", got, maxSearches)
		}
		time.Sleep(searchLife + time.Second)
		if got := n.searchCount(); got != 0 {
			t.Errorf("%d searches are left", got)
		}
	})
}

func TestSearchRateIsSharedAmongNodes(t *testing.T) {
	inBubble(t, func(c *testCluster) {
		n := c.start("n1", 1, nil)
		const nodes = 100
		n.table.mu.Lock()
		for i := range nodes {
			n.table.live.put(boot{name: fmt.Sprint(i)})
		}
		n.table.mu.Unlock()
		for range 100 {
			// All together a try every 25 ms or more.
			if pause := n.searchPause(); pause < nodes/searchers*searchInterval || pause > 7*time.Second {
				t.Fatalf("pause %v", pause)
			}
		}
	})
}

// clientFleet is many clients whose seed is on host 1.
type clientFleet struct {
	nodes    []*testNode
	counters [32]dialCounter
}

// startClients starts a clientFleet on the hosts from 2 on, and waits until its joins have spread.
func (c *testCluster) startClients() *clientFleet {
	f := new(clientFleet)
	for i := range f.counters {
		counter := &f.counters[i]
		f.nodes = append(f.nodes, c.start(fmt.Sprint("client", i), 2+i, seedsOn(1), func(o *Options) {
			counter.addr = gossipAt(host(1)).String()
			counter.Transport = o.Transport
			o.Transport = counter
			o.Role = cluster.RoleClient
		}))
	}
	time.Sleep(15 * time.Second)
	return f
}

// dials returns how often the clients have dialed their seed.
func (f *clientFleet) dials() (total int64) {
	for i := range f.counters {
		total += f.counters[i].dials.Load()
	}
	return total
}

// allReach reports whether every client has a working session to n1.
func (f *clientFleet) allReach() bool {
	return !slices.ContainsFunc(f.nodes, func(n *testNode) bool { return !n.View().Reaches("n1") })
}

func TestManyClientsDoNotFloodTheirSeed(t *testing.T) {
	testkit.FullOnly(t)
	inBubble(t, func(c *testCluster) {
		c.start("n1", 1, nil)
		clients := c.startClients()
		before := clients.dials()
		time.Sleep(time.Minute)
		// About 120 are expected. With an exchange in each round there would be 360.
		if n := clients.dials() - before; n > 200 {
			t.Errorf("the seed was dialed %d times in a minute, want at most 200", n)
		}
	})
}

func TestManyClientsSpareASilentOwner(t *testing.T) {
	testkit.FullOnly(t)
	inBubble(t, func(c *testCluster) {
		c.start("n1", 1, nil)
		clients := c.startClients()
		before := clients.dials()
		for _, n := range clients.nodes {
			c.network.Cut(n.host, host(1))
		}
		time.Sleep(searchLife)
		if slices.ContainsFunc(clients.nodes, func(n *testNode) bool { return n.View().Reaches("n1") }) {
			t.Fatal("a client still reaches the owner")
		}
		// In each of about six rounds, eight clients have their turn, and dial the owner as a seed and as a lost
		// member. That is about 100 dials. The searches would add 250.
		if n := clients.dials() - before; n > 175 {
			t.Errorf("the silent owner was dialed %d times, want at most 175", n)
		}

		c.network.Heal()
		c.await(10*time.Second, "the clients reach the owner again", clients.allReach)
	})
}

func TestManyClientsFindAnOwnerThatRestartsWithoutSeeds(t *testing.T) {
	testkit.FullOnly(t)
	for name, stop := range map[string]func(*testNode){"left": (*testNode).leave, "crashed": (*testNode).Close} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(c *testCluster) {
				n1 := c.start("n1", 1, nil)
				clients := c.startClients()
				stop(n1)
				before := clients.dials()
				time.Sleep(5 * time.Second)
				// The searches dial it about 20 times a second, and the clients' turns about twice.
				if n := clients.dials() - before; n < 45 {
					t.Errorf("the stopped owner was dialed %d times, want at least 45", n)
				}

				n1 = c.start("n1", 1, nil)
				c.await(time.Second, "a client has found the owner", func() bool { return n1.table.size() > 0 })
			})
		})
	}
}

func TestNoSearchForAMemberThatWasOnlySlow(t *testing.T) {
	inBubble(t, func(c *testCluster) {
		counter := &dialCounter{addr: gossipAt(host(2)).String()}
		n1 := c.start("n1", 1, nil, func(o *Options) {
			counter.Transport = o.Transport
			o.Transport = counter
		})
		n2 := c.start("n2", 2, seedsOn(1))
		c.await(10*time.Second, "two nodes form a cluster", formed("n1 n2", n1, n2))

		const outages = 20
		before := counter.dials.Load()
		for range outages {
			n1.mu.Lock()
			n1.startSearchLocked(c.t.Context(), n1.table.boots()[0], time.Now())
			n1.mu.Unlock()
			c.await(time.Second, "the search ends", func() bool { return n1.searchCount() == 0 })
		}
		// memberlist makes an exchange of its own every 10 s.
		if n := counter.dials.Load() - before; n > 3 {
			t.Errorf("%d exchanges after %d short outages, want at most 3", n, outages)
		}
	})
}
