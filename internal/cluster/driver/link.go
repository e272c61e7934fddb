package driver

import (
	"maps"
	"slices"
	"time"

	"github.com/murmurate/murmurate/internal/cluster/base"
	"github.com/murmurate/murmurate/internal/cluster/ownership"
)

// peers is the driver's state for the other owners. The membership knows them by name,
// and the machine by ID.
type peers struct {
	links map[string]*link
	byID  map[ownership.ID]*link
	// unidentified counts the links whose process is not known yet.
	unidentified int
	// dead are the members whose process is known to have ended.
	dead map[ownership.ID]bool
	// unlisted are the names that the configuration has dropped and the placement still has.
	unlisted map[string]bool
	told     ownership.Peers // what the machine knows
	streams  map[ownership.ID]*stream
	inboxes  map[ownership.ID]*inbox
	// opened counts the streams, and requests the requests for confirmation.
	opened, requests uint64
}

func newPeers() peers {
	return peers{
		links: make(map[string]*link), byID: make(map[ownership.ID]*link), dead: make(map[ownership.ID]bool),
		streams: make(map[ownership.ID]*stream), inboxes: make(map[ownership.ID]*inbox), unlisted: make(map[string]bool),
	}
}

// link is the session to one name.
type link struct {
	peer    base.Peer
	address string
	// process has answered last. It is zero until one has.
	process ownership.Process
	// roundTrip is the shortest time in which the peer has answered, or 0.
	roundTrip time.Duration
	// capabilities are those that both ends have.
	capabilities uint64
	inCluster    bool // whether the process knows a configuration
	refused      bool // whether the address refuses connections
	clone        bool // whether the process has this node's ID

	greeting  bool           // whether a greeting is in flight
	greetedUp bool           // whether the session was up at the last one
	greetAt   ownership.Time // when the next may be sent
	// unsent holds the Paxos messages, which may be lost.
	unsent []byte
	// heartbeats holds the latest unsent heartbeat of each scope, or nil.
	heartbeats [2]*ownershipItem
	// unanswered counts the batches of those two kinds that are in flight.
	unanswered int
	clock      reading
}

// supersedes reports whether l, and not other, leads to the member whose ID both have. A
// newer process takes over only once the older is gone, or else it runs on a copy of that
// one's data directory.
func (l *link) supersedes(other *link) bool {
	if l.process.Instance > other.process.Instance {
		return !other.peer.Reachable()
	}
	return l.peer.Reachable()
}

// isClone reports whether a process, which calls itself name, has the ID of an older one
// that still runs under another name.
func (d *Driver) isClone(name string, p ownership.Process) bool {
	older := d.byID[p.ID]
	if older == nil || older == d.links[name] || older.process.Instance >= p.Instance {
		return false
	}
	if older.peer.Reachable() {
		return true
	}
	d.tellPeers()
	return false
}

func (d *Driver) followSessions(v *base.View) {
	for name, l := range d.links {
		if v.Sessions[name] != l.peer {
			d.noteRefusal(l)
			delete(d.links, name)
		}
	}
	for name, peer := range v.Sessions {
		if d.links[name] == nil {
			d.links[name] = &link{peer: peer, address: v.Addresses[name]}
		}
	}
	d.tellPeers()
}

// tellPeers brings the machine up to date with the links.
func (d *Driver) tellPeers() {
	clear(d.byID)
	d.unidentified = 0
	for _, l := range d.links {
		if other := d.byID[l.process.ID]; l.process.ID == 0 {
			d.unidentified++
		} else if other == nil || l.supersedes(other) {
			d.byID[l.process.ID] = l
		}
	}
	now := ownership.Peers{
		Live:   slices.Sorted(maps.Keys(d.byID)),
		Dead:   slices.Sorted(maps.Keys(d.dead)),
		Exited: slices.Sorted(maps.Keys(d.exits.proven)),

		Unidentified: d.awaitedLinks(),
	}
	same := slices.Equal(now.Live, d.told.Live) && slices.Equal(now.Dead, d.told.Dead) &&
		slices.Equal(now.Exited, d.told.Exited) && now.Unidentified == d.told.Unidentified
	if d.machine != nil && !same {
		d.told = now
		d.post(now)
	}
}

// awaitedLinks counts the links on which no process has answered, although one may be running.
func (d *Driver) awaitedLinks() (n int) {
	for _, l := range d.links {
		if l.process.ID == 0 && !base.Refuses(l.peer) {
			n++
		}
	}
	return n
}

// noteRefusal records the evidence that a link has of its process's death.
func (d *Driver) noteRefusal(l *link) {
	l.refused = base.Refuses(l.peer)
	if id := l.process.ID; l.refused && id != 0 && d.byID[id] == l {
		d.dead[id] = true
	}
}

// knows reports whether a node is a member or has a link.
func (d *Driver) knows(r *routing, id ownership.ID) bool {
	return d.byID[id] != nil || r.member(id) != nil
}

// forgetPeers drops what the node has for members that the configurations no longer need.
func (d *Driver) forgetPeers(r *routing) {
	unknown := func(id ownership.ID, _ bool) bool { return !d.knows(r, id) }
	maps.DeleteFunc(d.dead, unknown)
	maps.DeleteFunc(d.exits.proven, unknown)
	d.tellPeers()
	d.probeSoon()
	maps.DeleteFunc(d.inboxes, func(id ownership.ID, _ *inbox) bool { return !d.knows(r, id) })
	maps.DeleteFunc(d.streams, func(_ ownership.ID, s *stream) bool {
		needed := r.IsVoter() && r.Votes(s.to)
		if !needed {
			s.abandon()
		}
		return !needed
	})
}

// configs returns the configurations that the node has, a provisional one first.
func (r *routing) configs() []*ownership.Config {
	if c := r.Config(ownership.Provisional); c != nil {
		return []*ownership.Config{c, r.Config(ownership.Primary)}
	}
	return []*ownership.Config{r.Config(ownership.Primary)}
}

// member returns a member's entry in either configuration, or nil.
func (r *routing) member(id ownership.ID) *ownership.Member {
	if c := r.Config(ownership.Provisional); c != nil && c.Member(id) != nil {
		return c.Member(id)
	}
	return r.Config(ownership.Primary).Member(id)
}

// dispatch queues a message of the machine.
func (d *Driver) dispatch(m ownership.Message) {
	switch l := d.byID[m.To.ID]; {
	case m.To.ID == d.self.ID:
		d.post(&m)
	case m.Ordered():
		d.dispatchOrdered(&m)
	case l != nil:
		if _, isHeartbeat := m.Body.(ownership.Heartbeat); isHeartbeat {
			l.heartbeats[m.Scope] = &ownershipItem{Message: m}
		} else {
			l.unsent = appendItem(l.unsent, &ownershipItem{Message: m})
		}
		if s := d.streams[m.To.ID]; s != nil {
			s.paused = false // a failed transport message is sent again with each heartbeat
		}
	}
}

// send publishes the authority, and then sends what is queued.
func (d *Driver) send() {
	d.authority()
	active := d.active()
	for _, l := range d.links {
		switch {
		case !active:
			l.takeUnsent()
		case l.process.ID == 0:
			d.greet(l)
		default:
			d.sendUnordered(l)
		}
	}
	for id, s := range d.streams {
		if l := d.byID[id]; active && l != nil && l.process == s.to {
			d.pump(s, l)
		}
	}
}

func (l *link) takeUnsent() (items []byte) {
	for _, heartbeat := range l.heartbeats {
		if heartbeat != nil {
			items = appendItem(items, heartbeat)
		}
	}
	items = append(items, l.unsent...)
	clear(l.heartbeats[:])
	l.unsent = nil
	return items
}

// heartbeatsInFlight is how many heartbeats may be unanswered on all links together, although
// each link may have one. Further ones would only pile up at peers that are overloaded.
const heartbeatsInFlight = 32

// sendUnordered sends a link's Paxos messages, and its heartbeats unless it has too many in flight.
func (d *Driver) sendUnordered(l *link) {
	if len(l.unsent) == 0 && l.unanswered*len(d.links) >= heartbeatsInFlight {
		return
	}
	items := l.takeUnsent()
	if len(items) == 0 {
		return
	}
	l.unanswered++
	within := max(d.published.Load().Config(ownership.Primary).Lease, d.Timeout())
	d.transmit(l, header{}, func() []byte { return items }, within, func(bool) { l.unanswered-- })
}

// greetInterval spaces the greetings on a link. A peer that becomes active ends the wait by sending
// its own.
const greetInterval = 250 * time.Millisecond

// greet asks which process answers on a link, if that is due.
func (d *Driver) greet(l *link) {
	up := l.peer.Reachable()
	justConnected := up && !l.greetedUp
	if l.greeting || (!justConnected && d.now() < l.greetAt) {
		return
	}
	l.greeting = true
	l.greetedUp = up
	l.greetAt = d.now() + greetInterval
	d.transmit(l, header{}, nil, answerTimeout, func(bool) { l.greeting = false })
}

// answerTimeout bounds the wait for an answer. A broken connection fails a transport message sooner.
const answerTimeout = 10 * time.Second

// exchange posts a transport message in the background. items, unless nil, runs there without the lock.
// done runs under the lock, with the answer or nil.
func (d *Driver) exchange(peer base.Peer, h header, items func() []byte, within time.Duration, done func(*answer)) {
	h.From = d.self
	deadline := time.Now().Add(within)
	d.running.Go(func() {
		var body []byte
		if items != nil {
			body = items()
		}
		message := encode(make([]byte, 0, usualHeaderBytes+len(body)), h.code)
		message = append(message, body...)
		a := new(answer)
		if reply, err := peer.Post(d.ctx, deadline, message); err != nil || !decode(reply, a.code) {
			a = nil
		}
		d.update(func() { done(a) })
	})
}

// transmit is exchange on a link. done is told whether the peer has accepted the transport message.
func (d *Driver) transmit(l *link, h header, items func() []byte, within time.Duration, done func(accepted bool)) {
	sent := d.now()
	d.exchange(l.peer, h, items, within, func(a *answer) {
		if a != nil {
			if took := max(d.now()-sent, 1); l.roundTrip == 0 || took < l.roundTrip {
				l.roundTrip = took
			}
			d.answered(l, a)
			d.noteTime(l, sent, &a.Time)
		} else if d.noteRefusal(l); len(d.dead) != len(d.told.Dead) {
			d.tellPeers()
		}
		done(a != nil && a.Accepted)
	})
}

// answered notes which process answers on a link.
func (d *Driver) answered(l *link, a *answer) {
	l.refused = false
	l.inCluster = a.InCluster
	l.capabilities = a.Capabilities & capabilities
	l.clone = a.Process.ID == d.self.ID
	if l.clone {
		d.reportClone(l.address)
		return
	}
	defer d.noteProtocol(a)
	if a.Process == l.process || a.Process.ID == 0 {
		return
	}
	if d.byID[l.process.ID] == l {
		d.noteEnded(l.process)
	}
	for _, c := range d.authority().configs() {
		for _, m := range c.Members {
			if m.Address == l.address && l.address != "" && m.ID != d.self.ID && d.byID[m.ID] == nil {
				d.noteEnded(m.Process)
			}
		}
	}
	l.process = a.Process
	d.noteAlive(a.Process.ID)
	d.tellPeers()
}
