package testcluster

import (
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"sync"
	"testing"
	"time"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/internal/testkit/memnet"
	"github.com/murmurate/murmurate/policy"
)

// Options configures a [Cluster]. The zero value is usable.
type Options struct {
	// Policies are those of every node that has none of its own. None: the
	// built-in policy.
	Policies []policy.Policy
	// Seed determines the members' IDs and the network's random choices: jitter,
	// loss and duplication. 0: the environment variable TESTCLUSTER_SEED, if it is
	// set. A test that fails logs its seed.
	Seed uint64
	// Deadline bounds a check that has to ask another node. 0: the default of
	// murmurate.Options.Deadline.
	Deadline time.Duration
	// EvictAfter is how long a node may be out of reach of most others before
	// they take its place. 0: 5 minutes.
	EvictAfter time.Duration
	// NoStandby has nodes not act for each other, so that the failure modes of
	// policies decide for as long as an owner is out of reach.
	NoStandby bool
	// Disks gives every node that starts without a DataDir an empty one, which
	// it keeps when it restarts.
	Disks bool
	// Logger receives the nodes' logs, each line with the attribute "node".
	// Nil: nothing is logged.
	Logger *slog.Logger
	// Observer gives each node, at every start, what hears of its decisions.
	// Nil, or a nil result: nobody does.
	Observer func(node string) murmurate.Observer
}

// Cluster is a set of nodes on one network in memory. Its methods report what
// goes wrong to the test, and are for one goroutine at a time.
type Cluster struct {
	t       testing.TB
	options Options
	network *memnet.Network
	nodes   map[string]*Node // the newest of each name
	// addresses are those of all names that were ever mentioned, and hosts is how many
	// there have been.
	addresses map[string]netip.Addr
	hosts     int
	running   []*Node        // in the order of their starts
	ending    sync.WaitGroup // of nodes that were killed
	// disks has, for each data directory, the ended channel of its last node.
	disks    map[string]chan struct{}
	cutZones map[string]bool
	named    map[string]bool // every name that has been used
	created  time.Time
	starts   int // of nodes, so far
}

// New returns a cluster without nodes, for a synctest bubble that the caller
// has made, or for real time. It is closed with the test; in a bubble, time
// then runs on for some minutes, until the nodes' last goroutines have ended.
func New(t testing.TB, o Options) *Cluster {
	t.Helper()
	o.Seed = chooseSeed(t, o.Seed)
	c := &Cluster{
		t: t, options: o, created: time.Now(), network: memnet.New(o.Seed),
		nodes: make(map[string]*Node), addresses: make(map[string]netip.Addr),
		disks: make(map[string]chan struct{}), cutZones: make(map[string]bool),
		named: make(map[string]bool),
	}
	if o.Disks {
		t.TempDir() // so that the directories are removed after the nodes have closed
	}
	t.Cleanup(c.close)
	return c
}

func (c *Cluster) close() {
	for _, n := range c.Nodes() {
		c.gone(n)
		c.release(n, func() {})
	}
	c.ending.Wait()
	if inBubble() {
		time.Sleep(afterglow)
	}
}

// Node returns the node of that name, running or not, or nil if none was
// started.
func (c *Cluster) Node(name string) *Node { return c.nodes[name] }

// Nodes returns the running nodes, paused ones among them, in the order of
// their starts.
func (c *Cluster) Nodes() []*Node { return append([]*Node(nil), c.running...) }

// must returns the running node of that name, or ends the test.
func (c *Cluster) must(name string) *Node {
	c.t.Helper()
	n := c.nodes[name]
	if n == nil || !n.running {
		c.t.Fatalf("testcluster: no node %q is running", name)
	}
	return n
}

// address gives every name a host of its own, from when it is first mentioned until
// it moves.
func (c *Cluster) address(name string) netip.Addr {
	addr, known := c.addresses[name]
	if !known {
		c.named[name] = true
		c.hosts++
		addr = netip.AddrFrom4([4]byte{10, 0, byte(c.hosts >> 8), byte(c.hosts)})
		c.addresses[name] = addr
	}
	return addr
}

// FreshName returns a name that the cluster has never used, as a scheduler
// gives one to a new pod: the first free one of n1, n2 and so on.
func (c *Cluster) FreshName() string {
	for i := 1; ; i++ {
		if name := fmt.Sprint("n", i); !c.named[name] {
			c.named[name] = true
			return name
		}
	}
}

// Forget lets go of a node that has ended, and of the memory that it holds, in tests of
// many nodes. It cannot be restarted.
func (c *Cluster) Forget(name string) {
	c.t.Helper()
	if n := c.nodes[name]; n != nil && n.running {
		c.t.Fatalf("testcluster: node %q is running: stop it before it is forgotten", name)
	}
	delete(c.nodes, name)
}

// Move gives a node that is not running another address for its next start, as a
// container has one that is scheduled anew.
func (c *Cluster) Move(name string) {
	c.t.Helper()
	if n := c.nodes[name]; n != nil && n.running {
		c.t.Fatalf("testcluster: node %q is running: stop it before it moves", name)
	}
	delete(c.addresses, name)
}

var errRunning = errors.New("is running already")

func fault(name string, err error) error { return fmt.Errorf("testcluster: node %q: %w", name, err) }
