package replication

import (
	"maps"
	"slices"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/cluster/ownership"
)

// peers knows which other owners are reachable and which have ended, and tells the machine. The
// membership knows them by name, and the machine by ID.
//
// Invariants:
//   - byID is keyed by the ID of each link's process.
type peers struct {
	*env
	clockSync *clockSync

	links map[string]*link
	// inTurn has the same links, in the order in which they are served.
	inTurn []*link
	byID   map[ownership.ID]*link
	// unidentified counts the links whose process is not known yet.
	unidentified int
	// dead are the members whose process seems to have ended.
	dead map[ownership.ID]bool
	// exited are the diskless processes that have certainly ended.
	exited map[ownership.ID]bool
	told   ownership.Peers // what the machine knows
	// invitedUntil is by when the client that was last invited should be heard as a candidate.
	invitedUntil ownership.Time
	// original is the last result of Driver.Original.
	original      string
	cloneReported bool
}

func newPeers(e *env, clockSync *clockSync) *peers {
	return &peers{
		env:       e,
		clockSync: clockSync,
		links:     make(map[string]*link),
		byID:      make(map[ownership.ID]*link),
		dead:      make(map[ownership.ID]bool),
		exited:    make(map[ownership.ID]bool),
	}
}

// followSessionsLocked makes the links match the sessions of a view.
func (ps *peers) followSessionsLocked(v *cluster.View) {
	for name, l := range ps.links {
		if v.Sessions[name] != l.peer {
			ps.noteRefusalLocked(l)
			delete(ps.links, name)
		}
	}

	for name, peer := range v.Sessions {
		if ps.links[name] == nil {
			ps.links[name] = &link{peers: ps, peer: peer, name: name, address: v.Addresses[name]}
		}
	}

	// The order begins after this node's own name, so that the nodes do not all serve the same peer first.
	names := slices.Sorted(maps.Keys(ps.links))
	first, _ := slices.BinarySearch(names, v.Self)
	ps.inTurn = nil
	for _, name := range slices.Concat(names[first:], names[:first]) {
		ps.inTurn = append(ps.inTurn, ps.links[name])
	}
	ps.tellMachineLocked()
}

// tellMachineLocked rebuilds byID from the links, and tells the machine if the set of peers has changed.
func (ps *peers) tellMachineLocked() {
	clear(ps.byID)
	ps.unidentified = 0
	for _, l := range ps.inTurn {
		if l.process.ID == 0 {
			ps.unidentified++
			continue
		}
		other := ps.byID[l.process.ID]
		if other == nil || l.supersedes(other) {
			ps.byID[l.process.ID] = l
		}
	}

	current := ownership.Peers{
		Live:   slices.Sorted(maps.Keys(ps.byID)),
		Dead:   slices.Sorted(maps.Keys(ps.dead)),
		Exited: slices.Sorted(maps.Keys(ps.exited)),

		Unidentified: ps.awaitedLinksLocked(),
		Stopped:      ps.stoppedDisksLocked(),
		HasYielded:   ps.view.Load().HasYielded,
	}
	same := slices.Equal(current.Live, ps.told.Live) &&
		slices.Equal(current.Dead, ps.told.Dead) &&
		slices.Equal(current.Exited, ps.told.Exited) &&
		slices.Equal(current.Stopped, ps.told.Stopped) &&
		current.Unidentified == ps.told.Unidentified &&
		current.HasYielded == ps.told.HasYielded
	if ps.parent.hasMachineLocked() && !same {
		ps.told = current
		ps.parent.postLocked(current)
	}
}

// stoppedDisksLocked returns Peers.Stopped.
func (ps *peers) stoppedDisksLocked() (ids []ownership.ID) {
	r := ps.published.Load()
	v := ps.view.Load()
	if r == nil || !ps.self.Diskless() || !v.Placed() {
		return nil
	}
	for _, m := range r.Config(ownership.Primary).Members {
		if !m.Diskless() && !slices.Contains(v.Announced(), m.Name) {
			ids = append(ids, m.ID)
		}
	}
	return ids
}

// awaitedLinksLocked counts the links on which no process has answered, although one may be running.
func (ps *peers) awaitedLinksLocked() (n int) {
	for _, l := range ps.links {
		if l.process.ID == 0 && !cluster.Refuses(l.peer) {
			n++
		}
	}
	return n
}

// answeredLocked notes which process answers on a link.
func (ps *peers) answeredLocked(l *link, a *answer) {
	l.refused = false
	l.inCluster = a.InCluster
	l.clone = a.Process.ID == ps.self.ID
	l.original = l.clone && a.Process.Instance < ps.self.Instance
	if l.clone {
		ps.reportCloneLocked(l.address)
		return
	}

	if a.Process == l.process || a.Process.ID == 0 {
		return
	}

	// A new process answers at this address. So the link's previous process has ended, and so has any
	// member that had this address and is not reached at another.
	if ps.byID[l.process.ID] == l {
		ps.noteEndedLocked(l.process)
	}

	for _, c := range ps.parent.authorityLocked().configs() {
		for _, m := range c.Members {
			sameAddress := l.address != "" && m.Address == l.address
			if sameAddress && m.ID != ps.self.ID && ps.byID[m.ID] == nil {
				ps.noteEndedLocked(m.Process)
			}
		}
	}

	l.process = a.Process
	ps.noteAliveLocked(a.Process.ID)
	ps.tellMachineLocked()
}

// noteRefusalLocked marks a link's member as dead if its address refuses connections. That proves nothing
// if the member is now reached over another link.
func (ps *peers) noteRefusalLocked(l *link) {
	l.refused = cluster.Refuses(l.peer)
	if id := l.process.ID; l.refused && id != 0 && ps.byID[id] == l {
		ps.dead[id] = true
	}
}

// reviveLocked follows a message from a member. It reports whether that member was taken for dead,
// and no longer is.
func (ps *peers) reviveLocked(id ownership.ID) bool {
	// If the address still refuses connections, the message may have been sent just before the process ended.
	l := ps.byID[id]
	refuses := l != nil && l.refused
	if !ps.dead[id] || refuses {
		return false
	}
	ps.noteAliveLocked(id)
	ps.tellMachineLocked()
	return true
}

// noteEndedLocked records proof that a process has ended. With a data directory, its member can return.
func (ps *peers) noteEndedLocked(p ownership.Process) {
	ps.dead[p.ID] = true
	if p.Diskless() {
		ps.exited[p.ID] = true
	}
}

// noteRefusedLocked records that a member's address refuses connections. A firewall can do that too, so
// it is no proof of an exit.
func (ps *peers) noteRefusedLocked(id ownership.ID) { ps.dead[id] = true }

// noteAliveLocked withdraws all evidence of a member's end.
func (ps *peers) noteAliveLocked(id ownership.ID) {
	delete(ps.dead, id)
	delete(ps.exited, id)
}

// knowsLocked reports whether a node is a member or has a link.
func (ps *peers) knowsLocked(r *routing, id ownership.ID) bool {
	return ps.byID[id] != nil || r.member(id) != nil
}

// forgetUnknownLocked drops the evidence about nodes that are no longer known.
func (ps *peers) forgetUnknownLocked(r *routing) {
	unknown := func(id ownership.ID, _ bool) bool { return !ps.knowsLocked(r, id) }
	maps.DeleteFunc(ps.dead, unknown)
	maps.DeleteFunc(ps.exited, unknown)
	ps.tellMachineLocked()
}

// forgetAllLocked drops all that is known of the peers, for a new machine.
func (ps *peers) forgetAllLocked() {
	clear(ps.links)
	clear(ps.dead)
	clear(ps.exited)
	ps.told = ownership.Peers{}
	ps.followSessionsLocked(ps.view.Load())
}

// othersMayRunLocked reports whether c has another member that is not known to have ended, or if a node that
// has yielded could become one.
func (ps *peers) othersMayRunLocked(c *ownership.Config) bool {
	if ps.view.Load().HasYielded || ps.now() < ps.invitedUntil {
		return true
	}
	return slices.ContainsFunc(c.Members, func(m ownership.Member) bool {
		return m.ID != ps.self.ID && m.Status != ownership.Left && !ps.dead[m.ID]
	})
}
