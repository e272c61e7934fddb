package testcluster

// Zone returns the names of the running nodes whose [NodeOptions.Zone] is
// zone, in start order.
func (c *Cluster) Zone(zone string) []string {
	var names []string
	for _, n := range c.running {
		if n.options.Zone == zone {
			names = append(names, n.Name())
		}
	}
	return names
}

// CutZone blocks all traffic between the nodes of a zone and all other nodes,
// until Heal. Unlike [Cluster.Cut], it also applies to nodes that start later.
func (c *Cluster) CutZone(zone string) {
	c.cutZones[zone] = true
	for _, n := range c.running {
		c.applyZoneCuts(n.Name(), n.options.Zone)
	}
}

// applyZoneCuts cuts a node off from the running nodes that CutZone separates
// it from.
func (c *Cluster) applyZoneCuts(name, zone string) {
	for _, other := range c.running {
		if theirs := other.options.Zone; theirs != zone && (c.cutZones[zone] || c.cutZones[theirs]) {
			c.network.Cut(c.address(name), c.address(other.Name()))
		}
	}
}
