package replication

import (
	"maps"
	"slices"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/cluster/ownership"
)

// The membership keeps no session to a member that gossip has lost, or that this run has
// never met. A probe tries that member's last address, to tell death from silence.

const probeInterval = time.Second

// probes holds the sessions to the members that are being probed.
type probes struct {
	*env
	peers *peers

	sessions map[ownership.ID]cluster.Peer
	// next is when to look again, or 0 while no member needs a probe.
	next ownership.Time
}

// unaccountedLocked returns the members that have no link and are not known to be dead.
func (p *probes) unaccountedLocked() map[ownership.ID]*ownership.Member {
	members := make(map[ownership.ID]*ownership.Member)
	for _, c := range p.parent.authorityLocked().configs() {
		for i := range c.Members {
			m := &c.Members[i]
			canProbe := m.Status != ownership.Left && m.Address != "" && m.ID != p.self.ID
			if canProbe && p.peers.byID[m.ID] == nil && !p.peers.dead[m.ID] {
				members[m.ID] = m
			}
		}
	}
	return members
}

// scheduleLocked schedules a round of probes, unless one is scheduled already.
func (p *probes) scheduleLocked() {
	if p.next == 0 {
		p.next = p.now() + probeInterval
	}
}

// runIfDueLocked opens, reads and closes the probes, if that is due.
func (p *probes) runIfDueLocked() {
	if p.next == 0 || p.now() < p.next {
		return
	}

	wanted := p.unaccountedLocked()
	settings := p.view.Load().Settings
	maps.DeleteFunc(p.sessions, func(id ownership.ID, peer cluster.Peer) bool {
		if wanted[id] == nil {
			peer.Close()
		}
		return wanted[id] == nil
	})

	p.next = 0
	if len(wanted) == 0 || settings == nil || p.view.Load().Ended {
		return
	}

	p.scheduleLocked()
	for _, id := range slices.Sorted(maps.Keys(wanted)) {
		m := wanted[id]
		peer := p.sessions[id]
		switch {
		case m.Address == settings.Address, peer != nil && peer.Exited():
			// This node has taken over the member's address, or has seen its process end.
			p.peers.noteEndedLocked(m.Process)
		case peer == nil:
			p.sessions[id] = settings.Connect(cluster.Member{ID: m.Name, Address: m.Address, Role: cluster.RoleOwner})
		case cluster.Refuses(peer):
			p.peers.noteRefusedLocked(id)
		default:
			p.peers.exchangeLocked(peer, p.peers.greeting(), probeInterval, func(a *answer) {
				anotherAnswers := a != nil && a.Process.ID != 0 && a.Process.ID != id
				if anotherAnswers && p.peers.byID[id] == nil {
					p.peers.noteEndedLocked(m.Process)
					p.peers.tellMachineLocked()
				}
			})
		}
	}
	p.peers.tellMachineLocked()
}

func (p *probes) closeLocked() {
	for _, peer := range p.sessions {
		peer.Close()
	}
	clear(p.sessions)
}
