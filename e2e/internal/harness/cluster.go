package harness

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/murmurate/murmurate/internal/testkit"
)

// ClusterOptions describes the nodes of a cluster.
type ClusterOptions struct {
	// Size is how many nodes start at first. They are named n1, n2 and so on.
	Size int
	// Config is the text of the configuration file. If it is empty, the nodes have no file.
	Config string
	Args   []string
	Env    []string
	// Disks gives each name a data directory, which outlives its node.
	Disks bool
	// KeepAddresses gives each name a gossip address that outlives its node, as a StatefulSet
	// does. A node then joins all of those addresses. Otherwise it joins the nodes that run.
	KeepAddresses bool
	// Each, if it is set, changes the setup of a node each time before it starts.
	Each func(s *Setup)
}

// Cluster is a set of processes that join each other. They end with the test.
type Cluster struct {
	T *testing.T
	// Nodes are those that run, in the order in which they started.
	Nodes []*Node

	options    ClusterOptions
	configArgs []string
	disks      map[string]string // by node name
	addresses  map[string]string // by node name, with KeepAddresses
}

// StartCluster starts the nodes one after the other, and waits until they agree.
func StartCluster(t *testing.T, o ClusterOptions) *Cluster {
	t.Helper()
	c := &Cluster{T: t, options: o, disks: map[string]string{}, addresses: map[string]string{}}
	if o.Config != "" {
		c.configArgs = Configured(t, o.Config).Args
	}
	for i := range o.Size {
		c.Start(fmt.Sprint("n", i+1))
	}
	if o.Size > 0 {
		c.Agree()
	}
	return c
}

// Node returns the running node with that name.
func (c *Cluster) Node(name string) *Node {
	c.T.Helper()
	i := slices.IndexFunc(c.Nodes, func(n *Node) bool { return n.Name == name })
	if i < 0 {
		c.T.Fatalf("%s is not running", name)
	}
	return c.Nodes[i]
}

// Disk returns the data directory of a name.
func (c *Cluster) Disk(name string) string {
	if c.disks[name] == "" {
		c.disks[name] = c.T.TempDir()
	}
	return c.disks[name]
}

// LoseDisk makes the next node of that name start on an empty directory.
func (c *Cluster) LoseDisk(name string) {
	delete(c.disks, name)
}

// Rename gives the directory and the address of a node that has ended to another name.
func (c *Cluster) Rename(from, to string) {
	for _, byName := range []map[string]string{c.disks, c.addresses} {
		if kept, ok := byName[from]; ok {
			byName[to] = kept
			delete(byName, from)
		}
	}
}

func (c *Cluster) reserveAddress(name string) {
	if c.addresses[name] == "" {
		c.addresses[name] = testkit.FreeAddr(c.T)
	}
}

// SetupOf returns what a node of that name would start with now.
func (c *Cluster) SetupOf(name string) Setup {
	s := Setup{Name: name, Args: slices.Concat(c.configArgs, c.options.Args), Env: slices.Clone(c.options.Env)}
	if c.options.Disks {
		s.Args = append(s.Args, "--data-dir", c.Disk(name))
	}
	if c.options.KeepAddresses {
		c.reserveAddress(name)
		s.Args = append(s.Args, "--gossip", c.addresses[name])
	}
	if c.options.Each != nil {
		c.options.Each(&s)
	}
	if seeds := c.seeds(); len(seeds) > 0 {
		s.Args = append(slices.Clone(s.Args), "--join", strings.Join(seeds, ","))
	}
	return s
}

func (c *Cluster) seeds() (addresses []string) {
	if c.options.KeepAddresses {
		return slices.Sorted(maps.Values(c.addresses))
	}
	for _, n := range c.Nodes {
		addresses = append(addresses, n.Gossip)
	}
	return addresses
}

// Launch starts a node, and waits until it listens. It does not wait for readiness, which a
// cluster in trouble may not grant.
func (c *Cluster) Launch(name string) *Node {
	c.T.Helper()
	n := Start(c.T, c.SetupOf(name))
	c.Nodes = append(c.Nodes, n)
	return n
}

// Start starts a node, and waits until it is ready.
func (c *Cluster) Start(name string) *Node {
	c.T.Helper()
	n := c.Launch(name)
	n.AwaitReady()
	return n
}

// SpawnAll starts nodes at the same time, and does not wait for them. It needs KeepAddresses.
func (c *Cluster) SpawnAll(names ...string) (spawned []*Node) {
	c.T.Helper()
	if !c.options.KeepAddresses {
		c.T.Fatal("set KeepAddresses, so that nodes that start together can find each other")
	}
	for _, name := range names {
		c.reserveAddress(name)
	}
	for _, name := range names {
		spawned = append(spawned, Spawn(c.T, c.SetupOf(name)))
	}
	c.Nodes = append(c.Nodes, spawned...)
	return spawned
}

// StartAll starts nodes at the same time, and waits until all agree. It needs KeepAddresses.
func (c *Cluster) StartAll(names ...string) {
	c.T.Helper()
	for _, n := range c.SpawnAll(names...) {
		n.AwaitReady()
	}
	c.Agree()
}

// Stop sends SIGTERM to the nodes at the same time, and requires that they exit with 0.
func (c *Cluster) Stop(nodes ...*Node) {
	c.T.Helper()
	c.terminate(syscall.SIGTERM, nodes)
	for _, n := range nodes {
		if code := n.Wait(); code != 0 {
			c.T.Errorf("%s exited with %d", n.Name, code)
		}
	}
}

// Kill sends SIGKILL to the nodes at the same time, and waits until they have ended.
func (c *Cluster) Kill(nodes ...*Node) {
	c.T.Helper()
	c.terminate(syscall.SIGKILL, nodes)
}

// KillAll kills all nodes at the same time, and returns their names.
func (c *Cluster) KillAll() (names []string) {
	c.T.Helper()
	for _, n := range c.Nodes {
		names = append(names, n.Name)
	}
	c.Kill(c.Nodes...)
	return names
}

func (c *Cluster) terminate(signal syscall.Signal, nodes []*Node) {
	c.T.Helper()
	for _, n := range nodes {
		n.Signal(signal)
	}
	for _, n := range nodes {
		n.Wait()
		c.Nodes = Without(c.Nodes, n)
	}
}

// Roll stops each node and starts it again, one after the other. It calls started with each new node.
func (c *Cluster) Roll(started func(*Node)) {
	c.T.Helper()
	for _, n := range c.Nodes {
		c.Stop(n)
		started(c.Start(n.Name))
	}
}

// Crash kills all nodes at the same time, and starts them again one after the other.
func (c *Cluster) Crash() {
	c.T.Helper()
	for _, name := range c.KillAll() {
		c.Start(name)
	}
	c.Agree()
}

// Agree waits until all nodes see each other in one ring.
func (c *Cluster) Agree() {
	c.T.Helper()
	testkit.Eventually(c.T, "all nodes to agree", func() bool { return Agreed(c.Nodes) })
}

// Agreed reports whether each node reaches all, and no other, in one ring.
func Agreed(nodes []*Node) bool {
	digest := nodes[0].Status().Digest
	for _, n := range nodes {
		if s := n.Status(); s.Digest != digest || len(s.Members) != len(nodes) || n.Active() != len(nodes) {
			return false
		}
	}
	return true
}

// Without returns a copy of nodes that lacks n. The original may still be in use by a load.
func Without(nodes []*Node, n *Node) []*Node {
	return slices.DeleteFunc(slices.Clone(nodes), func(other *Node) bool { return other == n })
}
