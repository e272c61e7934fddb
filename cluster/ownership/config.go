package ownership

import (
	"cmp"
	"math"
	"slices"
	"sort"
	"time"
)

// ID identifies a member. A data directory stores its ID; a process without one
// draws a new ID at each start. Zero is no member.
type ID uint64

// Process is one run of a member.
type Process struct {
	ID ID
	// Instance grows with each start under the same ID. It is OnlyInstance without a data directory.
	Instance uint64
}

// OnlyInstance is the Instance of a process whose ID ends with it.
const OnlyInstance = math.MaxUint64

// Diskless reports whether p is known to have no data directory. It is false for a member that release 0.3 has stored.
func (p Process) Diskless() bool { return p.Instance == OnlyInstance }

// Identity is a process and its place in the cluster.
type Identity struct {
	Process
	// Name places the member on the ring. It is unique, apart from Replaced members.
	Name string
	// Zone is the failure domain, if known.
	Zone string
	// Address is where a driver can find out whether the process has ended.
	Address string
}

// Status is the stage of a member's life.
type Status uint8

// Active and Leaving members are voters.
const (
	// Active members are assigned partitions.
	Active Status = iota
	// Leaving members hand their partitions off, in order to stop or because they are slow.
	Leaving
	// Down members were removed because they fell silent, withdrew or resigned. They may still have counters.
	Down
	// Left members have handed off all their counters. The next configuration omits them.
	Left
)

// Member is an entry of a configuration.
type Member struct {
	Identity
	Status Status
	// Since is the epoch from which the member has been a voter without a break.
	Since uint64
	// Escrow is the part of conserved limits that it may spend without a lease.
	Escrow Fraction
	// Removed is the epoch in which it went down. It returns to 0 when the member is
	// back and has caught up.
	Removed uint64
	// Replaced is set on a down member that has lost its place on the ring: another has taken its name,
	// or only its disk keeps it from being evicted.
	Replaced bool
	// Guest is set on a member without a disk that no quorum includes. Mirror is set on the guest that is
	// the standby of all partitions. See mirror.go.
	Guest, Mirror bool
}

// reserved reports whether owners leave the member's escrow unused.
func (m *Member) reserved() bool { return m.Removed != 0 }

// downBy reports whether a down member is sure to have been down since an epoch. Removed
// does not show that if the member has been back in between.
func (m *Member) downBy(epoch uint64) bool { return m.Since < m.Removed && m.Removed <= epoch }

func (m *Member) votes() bool { return m != nil && m.Status <= Leaving }

// downSinceFounding reports whether m is down, and has not caught up since the chain was founded.
func (m *Member) downSinceFounding() bool { return m.Status == Down && m.Removed == firstEpoch }

func (m *Member) isActive() bool { return m.Status == Active }

// remains reports whether m is a member that may have counters.
func (m *Member) remains() bool { return m != nil && m.Status != Left }

// remainsWithDisk reports whether m is a member that may have counters on a disk.
func (m *Member) remainsWithDisk() bool { return m.remains() && !m.Diskless() }

const (
	// firstEpoch is the epoch of a chain's first configuration. Epoch 0 means that no cluster is known.
	firstEpoch = 1
	// unforcedRank is the rank of a primary chain that no forced eviction has preceded.
	unforcedRank = 1
)

// Chain identifies a sequence of configurations, each agreed by the voters of
// the one before.
type Chain struct {
	// Rank grows when a chain is started in order to replace another.
	Rank uint64
	// Founded is the founder's wall clock time in Unix ns.
	Founded int64
	Founder Process
}

// Forced reports whether a forced eviction has started the primary chain, or one that it succeeds.
func (l Chain) Forced() bool { return l.Rank > unforcedRank }

// compare orders chains by precedence: the higher rank, then the older
// cluster.
func (l Chain) compare(o Chain) int {
	if l == o {
		return 0
	}
	return cmp.Or(cmp.Compare(l.Rank, o.Rank), cmp.Compare(o.Founded, l.Founded), o.Founder.compare(l.Founder))
}

func (p Process) compare(o Process) int {
	return cmp.Or(cmp.Compare(p.ID, o.ID), cmp.Compare(p.Instance, o.Instance))
}

// Version identifies a configuration. The zero value precedes all others.
type Version struct {
	Chain Chain
	Epoch uint64
}

func (v Version) after(o Version) bool {
	return cmp.Or(v.Chain.compare(o.Chain), cmp.Compare(v.Epoch, o.Epoch)) > 0
}

// Config is the agreed membership of one epoch. It is immutable.
type Config struct {
	Version
	// Members are sorted by ID.
	Members []Member
	// Lease is the duration of the leases granted in this epoch.
	Lease time.Duration
	// Holdoff bounds how long leases can last that a voter does not know of when it
	// installs the configuration: those of earlier epochs and of its earlier runs.
	Holdoff time.Duration
}

// Valid reports whether c has the form that a Machine relies on. A driver checks
// that of every configuration that it decodes.
func (c *Config) Valid() bool {
	var previous ID
	var escrow int64
	for _, m := range c.Members {
		if m.ID <= previous || (m.Replaced && m.Status != Down) {
			return false
		}
		mayBeMirror := m.Guest && m.votes()
		if (m.Guest && !m.Diskless()) || (m.Mirror && !mayBeMirror) {
			return false
		}
		previous = m.ID
		escrow += int64(m.Escrow)
	}
	return c.Epoch > 0 && c.count((*Member).inQuorum) > 0 && escrow <= int64(Whole) && c.Lease >= minLease && c.Holdoff >= 0
}

// Member returns the entry with the given ID, or nil.
func (c *Config) Member(id ID) *Member {
	if i, ok := c.search(id); ok {
		return &c.Members[i]
	}
	return nil
}

func (c *Config) search(id ID) (int, bool) {
	i := sort.Search(len(c.Members), func(i int) bool { return c.Members[i].ID >= id })
	return i, i < len(c.Members) && c.Members[i].ID == id
}

// voter returns the entry of p if exactly that process is a voter, or nil.
func (c *Config) voter(p Process) *Member {
	if m := c.Member(p.ID); m.votes() && m.Instance == p.Instance {
		return m
	}
	return nil
}

// removes reports whether c takes the vote from a member that has not left.
func (c *Config) removes(id ID) bool {
	m := c.Member(id)
	return m == nil || m.Status == Down
}

// KeepsVotersOf reports whether it is certain that no member has lost its vote, or has become a guest, between old and c.
func (c *Config) KeepsVotersOf(old *Config) bool {
	if c.Version == old.Version {
		return true
	}
	isNext := c.Chain == old.Chain && c.Epoch == old.Epoch+1
	removed := func(m *Member) bool { return m.votes() && !continues(old, c, m.ID) }
	becameGuest := func(m *Member) bool { return m.inQuorum() && c.IsGuest(m.ID) }
	return isNext && old.count(removed) == 0 && old.count(becameGuest) == 0
}

func (c *Config) count(match func(*Member) bool) (n int) {
	for i := range c.Members {
		if match(&c.Members[i]) {
			n++
		}
	}
	return n
}

func (c *Config) voters() int { return c.count((*Member).votes) }

// hasDiskVoter reports whether a member with a disk has a vote.
func (c *Config) hasDiskVoter() bool {
	return c.count(func(m *Member) bool { return m.votes() && !m.Diskless() }) > 0
}

// returning reports whether a voter that was down has yet to catch up.
func (c *Config) returning() bool {
	return c.count(func(m *Member) bool { return m.votes() && m.reserved() }) > 0
}

func (c *Config) has(s Status) bool {
	return c.count(func(m *Member) bool { return m.Status == s }) > 0
}

// quorum reports whether the voters that match are more than half of all, or
// exactly half including the first by name. Guests do not count. Any two quorums share a voter.
func (c *Config) quorum(match func(*Member) bool) bool {
	var first *Member
	all := 0
	some := 0
	for i := range c.Members {
		if m := &c.Members[i]; m.inQuorum() {
			all++
			if match(m) {
				some++
			}
			if first == nil || m.Name < first.Name {
				first = m
			}
		}
	}
	return 2*some > all || (2*some == all && first != nil && match(first))
}

// identities lists the members that may have counters, except one.
func (c *Config) identities(except ID) (list []Identity) {
	for _, m := range c.Members {
		if m.remains() && m.ID != except {
			list = append(list, m.Identity)
		}
	}
	return list
}

func (c *Config) add(m Member) {
	i, _ := c.search(m.ID)
	c.Members = slices.Insert(c.Members, i, m)
}

// named returns the member that currently has a name, or nil.
func (c *Config) named(name string) *Member {
	if i := slices.IndexFunc(c.Members, func(m Member) bool { return m.Name == name && !m.Replaced }); i >= 0 {
		return &c.Members[i]
	}
	return nil
}

func (c *Config) remove(id ID) {
	c.Members = slices.DeleteFunc(c.Members, func(m Member) bool { return m.ID == id })
}
