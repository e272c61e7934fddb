package testcluster

import "path/filepath"

// DataDir returns the node's data directory, or "" if it has none. To start
// another name on the same disk, end the node and pass the directory to
// [Cluster.Start] in [NodeOptions].
func (n *Node) DataDir() string { return n.options.DataDir }

// ReplaceDisk gives a node that is not running an empty data directory for
// its next [Cluster.Restart]. The old directory is left as it is.
func (c *Cluster) ReplaceDisk(name string) {
	c.t.Helper()
	n := c.mustExist(name)
	if n.running {
		c.t.Fatalf("testcluster: node %q is running: stop it before its disk is replaced", name)
	}
	n.options.DataDir = c.t.TempDir()
}

// awaitDisk waits until the last node that used dir has closed its files. If
// that node is still running, the start fails on the directory's lock.
func (c *Cluster) awaitDisk(dir string) {
	dir = filepath.Clean(dir)
	for _, n := range c.running {
		if filepath.Clean(n.options.DataDir) == dir {
			return
		}
	}
	if ended := c.disks[dir]; ended != nil {
		<-ended
	}
}
