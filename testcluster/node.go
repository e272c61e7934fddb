package testcluster

import (
	"context"
	"net/netip"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/base/token"
	"github.com/murmurate/murmurate/internal/testkit/memnet"
	"github.com/murmurate/murmurate/policy"
)

// The ports of every node.
const (
	gossipPort = 7381
	peerPort   = 7382
)

// stopsWithin is how long a node may take to drain and close.
const stopsWithin = 10 * time.Second

// NodeOptions configures a [Node]. The zero value is an owner that joins all
// others.
type NodeOptions struct {
	// Role says whether the node owns keys. Empty: cluster.RoleOwner.
	Role cluster.Role
	// Label keeps clusters apart that share the network. Empty:
	// murmurate.DefaultLabel.
	Label string
	// Join names nodes to look for, whether they run or not. Nil: all that run
	// and have the same label. Empty, and not nil: none.
	Join []string
	// Policies are this node's. Nil: the cluster's.
	Policies []policy.Policy
	// Secret encrypts gossip and authenticates peers. Empty: neither.
	Secret string
	// SecondarySecret and IdentityKey are those of murmurate.Options, for tests
	// that rotate Secret.
	SecondarySecret, IdentityKey string
	// DataDir is where the node keeps what outlives it, such as t.TempDir().
	// Empty: it keeps nothing, unless Options.Disks is set.
	DataDir string
	// Zone is the node's murmurate.Options.Zone. It also puts the node in a
	// group that can fail together; see [Cluster.Zone] and [Cluster.CutZone].
	Zone string
	// ClockOffset is how far the node's murmurate.Options.WallClock is ahead
	// from its start on, or behind if negative. A node that joins others takes
	// their time for its windows.
	ClockOffset time.Duration
}

// Node is a node of a [Cluster]. Restart makes a new one.
type Node struct {
	*murmurate.Node
	options         NodeOptions
	host            *memnet.Host
	ahead           *atomic.Int64 // ns by which its wall clock is
	running, paused bool
	ended           chan struct{} // closed when it has let go of its DataDir
}

// Running reports whether the node was neither stopped nor killed.
func (n *Node) Running() bool { return n.running }

// Paused reports whether the node is running and paused.
func (n *Node) Paused() bool { return n.running && n.paused }

// MessagesSent returns how many messages the node has sent since it started,
// whether or not they arrived: packets, writes to connections, and attempts
// to connect.
func (n *Node) MessagesSent() int64 { return n.host.Sent() }

// Start starts a node and returns when it knows who owns which keys: a moment
// later if one of those it joins answers, and 3 s later, alone, if none does.
// A node that cannot start ends the test.
func (c *Cluster) Start(name string, o NodeOptions) *Node {
	c.t.Helper()
	n, err := c.TryStart(name, o)
	if err != nil {
		c.t.Fatal(err)
	}
	return n
}

// TryStart is Start for nodes that may be refused.
func (c *Cluster) TryStart(name string, o NodeOptions) (*Node, error) {
	if n := c.nodes[name]; n != nil && n.running {
		return nil, fault(name, errRunning)
	}
	if o.Label == "" {
		o.Label = murmurate.DefaultLabel
	}
	if o.DataDir == "" && c.options.Disks {
		o.DataDir = c.t.TempDir()
	}
	options, err := c.murmurate(name, o)
	if err != nil {
		return nil, fault(name, err)
	}
	if o.DataDir != "" {
		c.awaitDisk(o.DataDir)
	}
	c.applyZoneCuts(name, o.Zone)
	host := c.network.Host(c.address(name))
	options.Network = network{host}
	ahead := new(atomic.Int64)
	ahead.Store(int64(o.ClockOffset))
	options.WallClock = func() time.Time { return time.Now().Add(time.Duration(ahead.Load())) }
	node, err := murmurate.Start(token.WithMemberID(c.t.Context(), c.nextMemberID(name)), options)
	if err != nil {
		host.Crash()
		return nil, fault(name, err)
	}
	n := &Node{Node: node, options: o, host: host, ahead: ahead, running: true, ended: make(chan struct{})}
	c.nodes[name] = n
	if o.DataDir != "" {
		c.disks[filepath.Clean(o.DataDir)] = n.ended
	}
	c.running = append(c.running, n)
	return n, nil
}

// murmurate translates o, but for the network.
func (c *Cluster) murmurate(name string, o NodeOptions) (murmurate.Options, error) {
	list := o.Policies
	if list == nil {
		list = c.options.Policies
	}
	set, err := policy.NewSet(list...)
	if err != nil {
		return murmurate.Options{}, err
	}
	addr := c.address(name)
	options := murmurate.Options{
		Name:       name,
		Zone:       o.Zone,
		Gossip:     netip.AddrPortFrom(addr, gossipPort).String(),
		Peer:       netip.AddrPortFrom(addr, peerPort).String(),
		Join:       c.seeds(name, o),
		Label:      o.Label,
		Role:       o.Role,
		Secret:     o.Secret,
		Insecure:   true,
		DataDir:    o.DataDir,
		Deadline:   c.options.Deadline,
		EvictAfter: c.options.EvictAfter,
		NoStandby:  c.options.NoStandby,
		Policies:   set,

		SecondarySecret: o.SecondarySecret,
		IdentityKey:     o.IdentityKey,
	}
	if c.options.Logger != nil {
		options.Logger = c.options.Logger.With("node", name)
	}
	if c.options.Observer != nil {
		options.Observer = c.options.Observer(name)
	}
	return options, nil
}

// seeds are the gossip addresses of those that a node joins.
func (c *Cluster) seeds(name string, o NodeOptions) []string {
	names := o.Join
	if names == nil {
		for _, n := range c.running {
			if n.options.Label == o.Label {
				names = append(names, n.Name())
			}
		}
	}
	var seeds []string
	for _, other := range names {
		if other != name {
			seeds = append(seeds, netip.AddrPortFrom(c.address(other), gossipPort).String())
		}
	}
	return seeds
}

// Stop ends a node as SIGTERM does: it leaves, and closes within 10 s.
func (c *Cluster) Stop(name string) {
	c.t.Helper()
	if err := c.stop(name, stopsWithin); err != nil {
		c.t.Logf("testcluster: node %q has not left in peace: %v", name, err)
	}
}

// StopWithin ends a node as SIGTERM does, and if it has not closed when grace is over, as
// kill -9 does then. It reports whether the node has closed by itself.
func (c *Cluster) StopWithin(name string, grace time.Duration) bool {
	c.t.Helper()
	return c.stop(name, grace) == nil
}

func (c *Cluster) stop(name string, grace time.Duration) error {
	c.t.Helper()
	n := c.must(name)
	ctx, kill := context.WithCancel(context.WithoutCancel(c.t.Context()))
	defer kill()
	killed := make(chan func(), 1)
	timer := time.AfterFunc(grace, func() {
		n.host.Crash() // before it can say a word of its end
		killed <- c.freezeDisk(n)
		kill()
	})
	err := n.Close(ctx)
	if !timer.Stop() {
		restoreDisk := <-killed
		restoreDisk()
	}
	close(n.ended)
	c.gone(n)
	return err
}

// Kill ends a node as kill -9 does: its connections end, and nobody has a word
// from it. What it has not written to its DataDir by then is lost.
func (c *Cluster) Kill(name string) {
	c.t.Helper()
	n := c.must(name)
	c.gone(n)
	c.release(n, c.freezeDisk(n))
}

// release closes a node that is off the network, in the background, and then
// calls after.
func (c *Cluster) release(n *Node, after func()) {
	c.ending.Go(func() {
		end(n.Node)
		after()
		close(n.ended)
	})
}

// PowerOff ends a node as the loss of its machine does. Unlike after Kill,
// its peers get no sign: their connections stay open, and new ones time out
// instead of being refused, until a node starts at the same address. The
// DataDir is left as Kill leaves it.
func (c *Cluster) PowerOff(name string) {
	c.t.Helper()
	c.must(name).host.PowerOff()
	c.Kill(name)
}

// gone takes a node off the network.
func (c *Cluster) gone(n *Node) {
	n.host.Crash()
	n.running = false
	c.running = slices.DeleteFunc(c.running, func(other *Node) bool { return other == n })
}

// end releases what a node holds, without a word to others.
func end(n *murmurate.Node) {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	_ = n.Close(ctx) // which says that ctx has ended
}

// Restart starts a node again under its name, at its address (see [Cluster.Move]), with
// its options, and with what is in its DataDir for memory. It kills one that is
// running.
func (c *Cluster) Restart(name string) *Node {
	c.t.Helper()
	n := c.nodes[name]
	if n == nil {
		c.t.Fatalf("testcluster: no node %q was ever started", name)
	}
	if n.running {
		c.Kill(name)
	}
	return c.Start(name, n.options)
}
