package ownership

import "testing"

// mixedConfig returns a configuration of the chain that was founded at the given time.
func mixedConfig(founded int64, members ...Member) *Config {
	c := &Config{Version: Version{Chain: Chain{Rank: unforcedRank, Founded: founded}, Epoch: 5}, Lease: minLease}
	for _, m := range members {
		c.add(m)
	}
	return c
}

func withDisk(id int, s Status) Member { return Member{Identity: identity(id), Status: s} }

func withoutDisk(id int) Member {
	m := Member{Identity: identity(id)}
	m.Instance = OnlyInstance
	return m
}

func TestWhichChainPrevailsByDisks(t *testing.T) {
	t.Parallel()
	const founded, before, after, unrelated = 1000, 999, 1001, 5000
	mine := mixedConfig(founded, withDisk(1, Active), withDisk(2, Active))
	for name, c := range map[string]struct {
		working bool
		other   *Config
		want    bool
	}{
		"no disks":                               {false, mixedConfig(unrelated, withoutDisk(7)), true},
		"another disk votes":                     {true, mixedConfig(unrelated, withDisk(3, Active)), false},
		"a stranger's disk is down":              {false, mixedConfig(unrelated, withDisk(3, Down), withoutDisk(7)), true},
		"a successor waits for a disk":           {false, mixedConfig(after, withDisk(3, Down), withoutDisk(7)), false},
		"a successor waits, but this works":      {true, mixedConfig(after, withDisk(3, Down), withoutDisk(7)), true},
		"the old chain lists a disk of this":     {true, mixedConfig(before, withDisk(1, Active), withoutDisk(7)), true},
		"a rival successor lists a disk of this": {true, mixedConfig(founded, withDisk(1, Active), withoutDisk(7)), true},
		"the old chain has found a new disk":     {true, mixedConfig(before, withDisk(1, Active), withDisk(3, Active)), false},
		"a disk of this has gone to another":     {true, mixedConfig(unrelated, withDisk(1, Active), withoutDisk(7)), false},
	} {
		if got := mine.prevailsByDisks(c.working, c.other); got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
}

// meets has a working node of c send a heartbeat, and reports whether the machine then has that chain.
func (d *driver) meets(t *testing.T, c *Config, from ID, says Storage) bool {
	t.Helper()
	sender := c.Member(from)
	beat := Heartbeat{Sent: 1, Health: &Health{Name: sender.Name, Flags: HasLease, Storage: says}}
	d.do(t, &Message{From: sender.Process, To: d.self.Process, Version: c.Version, Config: c, Body: beat})
	return d.primary.config.Chain == c.Chain
}

func TestADiskMeetsAnOlderClusterWithoutDisks(t *testing.T) {
	t.Parallel()
	instances := mixedConfig(1000, withoutDisk(7), withoutDisk(8))
	voter := mixedConfig(5000, withDisk(1, Active), withDisk(2, Active))
	left := mixedConfig(5000, withDisk(1, Left), withDisk(2, Active))
	for name, stored := range map[string]State{
		"as a voter":          {Config: voter},
		"while it is leaving": {Config: left},
		"after it has left":   {Config: left, Departed: true},
	} {
		o := options()
		o.Disk = &Disk{State: stored}
		d := newDriver(t, o)
		d.do(t, KeepsDurable(true))
		if d.meets(t, instances, 7, Yields) {
			t.Errorf("%s: it joins the cluster without disks", name)
		}
	}
}

func TestAClusterWithoutDisksGivesWayToALoneYoungerDisk(t *testing.T) {
	t.Parallel()
	for says, want := range map[Storage]bool{StoresDurable: true, Unconcerned: false} {
		o := options()
		o.Self = withoutDisk(1).Identity
		d := newDriver(t, o)
		d.learn(t, mixedConfig(1000, withoutDisk(1), withoutDisk(7)))
		if got := d.meets(t, mixedConfig(5000, withDisk(3, Active)), 3, says); got != want {
			t.Errorf("the disk says %d: the node joins it: %t, want %t", says, got, want)
		}
	}
}

// A ring can make a member without a disk the target just before that member says that it will yield.
func TestDurableCountsAreNotHandedToAMemberThatYields(t *testing.T) {
	t.Parallel()
	for says, want := range map[Storage]Role{Yields: Owner, Unconcerned: Replica} {
		o := options()
		o.Disk = new(Disk)
		d := newDriver(t, o)
		d.do(t, KeepsDurable(true))
		c := mixedConfig(1000, withDisk(1, Active), withoutDisk(7))
		d.meets(t, c, 7, says)

		g := d.primary
		g.peer(7).serving = true
		p := &g.partitions[0]
		p.Copy = Copy{Role: Owner}
		p.target = 7
		g.transfer(0)
		if p.Role != want {
			t.Errorf("the target says %d: this node has role %d, want %d", says, p.Role, want)
		}
	}
}
