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
	// Policies apply to every node that has none of its own. If empty, the built-in policy
	// applies.
	Policies []policy.Policy
	// Seed determines the members' IDs and the network's random choices: jitter, loss and
	// duplication. If 0, the environment variable TESTCLUSTER_SEED is used if it is set. A test
	// that fails logs its seed.
	Seed uint64
	// Deadline bounds a check that is forwarded to another node. If 0, the default of
	// murmurate.Options.Deadline applies.
	Deadline time.Duration
	// EvictAfter is how long a node may be unreachable before the majority evicts it. The
	// default is 5 minutes. If it is set, a minority that is cut off also keeps to its shares for
	// that long, instead of admitting ordinary limits in full after about 15 seconds.
	EvictAfter time.Duration
	// NoStandby turns failover off, so that each policy's failure mode decides for as long as an
	// owner is unreachable.
	NoStandby bool
	// MaxKeys is the murmurate.Options.MaxKeys of every node.
	MaxKeys int
	// Disks gives every node that starts without a DataDir an empty one, which
	// it keeps when it restarts.
	Disks bool
	// Logger receives the nodes' logs, each line with the attribute "node". If nil, nothing is
	// logged.
	Logger *slog.Logger
	// Observer is called each time a node starts, and returns the observer of that node's
	// decisions. Both the function and its result may be nil.
	Observer func(node string) murmurate.Observer
	// OnThreshold and ThresholdKeys are passed to the murmurate.Options of every node, so OnThreshold
	// must be safe for concurrent use.
	OnThreshold   func(policy.ThresholdEvent)
	ThresholdKeys bool
}

// Cluster is a set of nodes on one in-memory network. Its methods report errors by failing the
// test. They are not safe for concurrent use.
type Cluster struct {
	t       testing.TB
	options Options
	network *memnet.Network
	nodes   map[string]*Node // the latest node of each name
	// addresses holds the address of every name mentioned so far. hosts counts the addresses
	// assigned.
	addresses map[string]netip.Addr
	hosts     int
	running   []*Node        // in start order
	closing   sync.WaitGroup // waits for killed nodes to close
	// disks maps each data directory to the ended channel of the last node that used it.
	disks     map[string]chan struct{}
	cutZones  map[string]bool
	usedNames map[string]bool // every name that has been used
	created   time.Time
	starts    int // number of node starts so far
}

// New returns a cluster without nodes. It works in the caller's synctest bubble or on real time.
// The cluster is closed when the test ends. In a bubble, a few more minutes of virtual time then
// pass, so that the nodes' last goroutines can exit.
func New(t testing.TB, o Options) *Cluster {
	t.Helper()
	o.Seed = chooseSeed(t, o.Seed)
	c := &Cluster{
		t: t, options: o, created: time.Now(), network: memnet.New(o.Seed),
		nodes: make(map[string]*Node), addresses: make(map[string]netip.Addr),
		disks: make(map[string]chan struct{}), cutZones: make(map[string]bool),
		usedNames: make(map[string]bool),
	}
	if o.Disks {
		t.TempDir() // so that the directories are removed after the nodes have closed
	}
	t.Cleanup(c.close)
	return c
}

func (c *Cluster) close() {
	for _, n := range c.Nodes() {
		c.disconnect(n)
		c.closeInBackground(n, func() {})
	}
	c.closing.Wait()
	if inBubble() {
		time.Sleep(lingerTime)
	}
}

// Node returns the named node, whether or not it is running. It returns nil if no such node was
// started.
func (c *Cluster) Node(name string) *Node { return c.nodes[name] }

// Nodes returns the running nodes, including paused ones, in start order.
func (c *Cluster) Nodes() []*Node { return append([]*Node(nil), c.running...) }

// mustExist returns the named node, and fails the test if it was never started.
func (c *Cluster) mustExist(name string) *Node {
	c.t.Helper()
	n := c.nodes[name]
	if n == nil {
		c.t.Fatalf("testcluster: no node %q was ever started", name)
	}
	return n
}

// mustBeRunning returns the named node, and fails the test unless it is running.
func (c *Cluster) mustBeRunning(name string) *Node {
	c.t.Helper()
	n := c.nodes[name]
	if n == nil || !n.running {
		c.t.Fatalf("testcluster: no node %q is running", name)
	}
	return n
}

// address returns the named node's IP address. It assigns one on first use and after Move.
func (c *Cluster) address(name string) netip.Addr {
	addr, known := c.addresses[name]
	if !known {
		c.usedNames[name] = true
		c.hosts++
		addr = netip.AddrFrom4([4]byte{10, 0, byte(c.hosts >> 8), byte(c.hosts)})
		c.addresses[name] = addr
	}
	return addr
}

// FreshName returns the first of n1, n2, ... that the cluster has never used, like the name that
// a scheduler gives to a new pod.
func (c *Cluster) FreshName() string {
	for i := 1; ; i++ {
		if name := fmt.Sprint("n", i); !c.usedNames[name] {
			c.usedNames[name] = true
			return name
		}
	}
}

// Forget drops a node that has ended, to free its memory in tests with many nodes. The node
// cannot be restarted afterwards.
func (c *Cluster) Forget(name string) {
	c.t.Helper()
	if n := c.nodes[name]; n != nil && n.running {
		c.t.Fatalf("testcluster: node %q is running: stop it before it is forgotten", name)
	}
	delete(c.nodes, name)
}

// Move makes a node start at a new address next time, like a rescheduled container. The node
// must not be running.
func (c *Cluster) Move(name string) {
	c.t.Helper()
	if n := c.nodes[name]; n != nil && n.running {
		c.t.Fatalf("testcluster: node %q is running: stop it before it moves", name)
	}
	delete(c.addresses, name)
}

var errRunning = errors.New("is running already")

func nodeError(name string, err error) error {
	return fmt.Errorf("testcluster: node %q: %w", name, err)
}
