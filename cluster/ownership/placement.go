package ownership

import (
	"cmp"

	"github.com/cespare/xxhash/v2"
)

// requestRing asks for the ring of the active and down members. A down member
// stays on it, so that a crash moves only that member's partitions.
func (g *group) requestRing() {
	var names []string
	for _, m := range g.config.Members {
		if (m.Status == Down && !m.Replaced && !m.Guest) || g.config.assignable(&m) {
			names = append(names, m.Name)
		}
	}
	g.out.Place = append(g.out.Place, Place{Scope: g.scope, Version: g.config.Version, Names: names})
}

// assignable reports whether m is given partitions. A leaving member is given some only if
// no member is active, and a guest never.
func (c *Config) assignable(m *Member) bool {
	return m.Status == Active || (m.Status == Leaving && !m.Guest && !c.has(Active))
}

// place sets each partition's target and standby. The target is the ring's choice.
// If that member is down, the target is the member that was its standby.
func (g *group) place(homes []string) {
	if g.placed || len(homes) != len(g.partitions) {
		return
	}

	var choices []choice
	byName := make(map[string]*Member)
	for i := range g.config.Members {
		m := &g.config.Members[i]
		if !m.Replaced {
			byName[m.Name] = m
		}
		if g.config.assignable(m) {
			choices = append(choices, choiceOf(m))
		}
	}

	mirror := g.config.Mirror()
	for i, home := range homes {
		p := &g.partitions[i]
		target := byName[home]
		p.acting = !target.votes()
		if p.acting {
			target = standbyFor(target, i, choices)
		}
		p.target = target.ID
		p.standby = 0
		if standby := cmp.Or(standbyFor(target, i, choices), mirror); standby != nil && !g.unreplicated {
			p.standby = standby.ID
		}
	}

	g.placed = true
	g.routes.invalidateAll()
	g.recoverPartitions()
	g.replicateAll()
}

// Successor returns which of the named members takes over a partition from a member
// that is down, if zones play no part. It returns "" if there are none.
func Successor(partition int, names []string) string {
	choices := make([]choice, len(names))
	for i, name := range names {
		choices[i] = choiceOf(&Member{Identity: Identity{Name: name}})
	}
	if m := standbyFor(new(Member), partition, choices); m != nil {
		return m.Name
	}
	return ""
}

// choice is a member that rendezvous hashing can pick, with the hash of its name.
type choice struct {
	*Member
	hash uint64
}

func choiceOf(m *Member) choice { return choice{Member: m, hash: xxhash.Sum64String(m.Name)} }

// standbyFor picks another member by rendezvous hashing, in another zone if there
// is one. It returns nil if there is no other member.
func standbyFor(owner *Member, partition int, choices []choice) (best *Member) {
	const otherZone = 1 << 63

	var highest uint64
	for _, c := range choices {
		// The shift keeps the score below otherZone, and adding 1 lets it beat the initial 0.
		score := mix(c.hash+uint64(partition))>>2 + 1
		if c.Zone != owner.Zone {
			score |= otherZone
		}
		if c.Member != owner && score > highest {
			best = c.Member
			highest = score
		}
	}
	return best
}

// mix spreads the bits of x by multiplying with the golden ratio.
func mix(x uint64) uint64 {
	for range 2 {
		x *= 0x9e3779b97f4a7c15
		x ^= x >> 32
	}
	return x
}
