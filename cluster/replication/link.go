package replication

import (
	"context"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/cluster/ownership"
)

// link is the session to the member with one name, and what the driver has learned over it.
type link struct {
	peers   *peers
	peer    cluster.Peer
	name    string
	address string
	// process is the process that answered most recently. It is zero before the first answer.
	process ownership.Process
	// roundTrip is the shortest time in which the peer has answered, or 0.
	roundTrip time.Duration
	// echo is when this node sent the latest heartbeat that the peer has confirmed.
	echo      ownership.Time
	inCluster bool // whether the process knows a configuration
	refused   bool // whether the address refuses connections
	clone     bool // whether the process has this node's ID
	original  bool // whether it also started before this node

	greeting  bool           // whether a greeting is in flight
	greetedUp bool           // whether the session was up at the last one
	greetAt   ownership.Time // when the next may be sent
	// unsent holds the encoded Paxos messages. They are sent once, because the protocol tolerates loss.
	unsent []byte
	// heartbeats holds the latest unsent heartbeat of each scope, or nil.
	heartbeats [2]*ownershipItem
	// unanswered counts the transport messages in flight that carry heartbeats or Paxos messages.
	unanswered int
}

// supersedes chooses between two links whose processes have the same member ID, and reports whether l
// wins. The newer process wins only if the older one is unreachable. If both run, the newer one was
// started on a copy of the other's data directory.
func (l *link) supersedes(other *link) bool {
	if l.process.Instance > other.process.Instance {
		return !other.peer.Reachable()
	}
	return l.peer.Reachable()
}

// A link is the carrier of the stream to its process.

func (l *link) sendOneWay(message []byte) bool { return l.peer.Send(message, answerTimeout) }

func (l *link) post(message []byte, done func(*answer)) {
	l.peers.transmitLocked(l, message, answerTimeout, done)
}

func (l *link) connectedFor() time.Duration { return l.peer.Lasts() }

func (l *link) shortestRoundTrip() time.Duration { return l.roundTrip }

// addUnsent queues a heartbeat or a Paxos message. A heartbeat replaces the previous one of its scope.
func (l *link) addUnsent(m *ownership.Message) {
	it := &ownershipItem{Message: *m}
	if _, isHeartbeat := m.Body.(ownership.Heartbeat); isHeartbeat {
		l.heartbeats[m.Scope] = it
	} else {
		l.unsent = appendItem(l.unsent, it)
	}
}

// takeUnsent removes the link's heartbeats and Paxos messages, and returns them encoded.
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

// needsAnswerLocked reports whether the next heartbeat on a link must be answered. The grant comes with
// the peer's own heartbeat, so an answer only says which process runs there, and what its clocks show.
func (ps *peers) needsAnswerLocked(l *link) bool {
	return l.refused || ps.clockSync.wantsAnswer(l.name)
}

// postUnorderedLocked posts heartbeats or Paxos messages, and counts them until they are answered.
func (ps *peers) postUnorderedLocked(l *link, message []byte, within time.Duration) {
	l.unanswered++
	ps.transmitLocked(l, message, within, func(*answer) { l.unanswered-- })
}

// greetInterval is the time between greetings on a link. A peer that becomes active ends the wait by
// sending its own greeting.
const greetInterval = 250 * time.Millisecond

// greetLocked sends an empty transport message to learn which process answers on a link, if that is due.
func (ps *peers) greetLocked(l *link) {
	up := l.peer.Reachable()
	justConnected := up && !l.greetedUp
	if l.greeting || (!justConnected && ps.now() < l.greetAt) {
		return
	}
	l.greeting = true
	l.greetedUp = up
	l.greetAt = ps.now() + greetInterval
	ps.transmitLocked(l, ps.greeting(), answerTimeout, func(*answer) { l.greeting = false })
}

// noteMessageLocked follows a message from the named node. It has become active, and will now identify
// itself if it is greeted.
func (ps *peers) noteMessageLocked(name string) {
	l := ps.links[name]
	if l != nil && l.process.ID == 0 && !l.clone {
		l.greetAt = 0
	}
}

// greeting returns a transport message without items.
func (ps *peers) greeting() []byte {
	h := header{From: ps.self}
	return h.withItems(nil)
}

// answerTimeout bounds the wait for an answer. A broken connection fails a transport message sooner.
const answerTimeout = 10 * time.Second

// exchangeLocked posts a transport message from a new goroutine. That goroutine calls done under the lock,
// with the answer or with nil after a failure.
func (ps *peers) exchangeLocked(peer cluster.Peer, message []byte, within time.Duration, done func(*answer)) {
	deadline := ps.deadlineIn(within)
	ps.running.Go(func() {
		a := post(ps.ctx, peer, deadline, message)
		ps.parent.update(func() { done(a) })
	})
}

// post sends a transport message, and waits for the answer. It returns nil after a failure.
func post(ctx context.Context, peer cluster.Peer, deadline time.Time, message []byte) *answer {
	reply, err := peer.Post(ctx, deadline, message)
	if err != nil {
		return nil
	}
	a := new(answer)
	if decode(reply, a.code) {
		return a
	}
	if a.isTooOld() {
		peer.NoteTooOld()
	}
	return nil
}

// transmitLocked is exchangeLocked on a link, which learns from the outcome.
func (ps *peers) transmitLocked(l *link, message []byte, within time.Duration, done func(*answer)) {
	sent := ps.now()
	ps.exchangeLocked(l.peer, message, within, func(a *answer) {
		if a == nil {
			ps.noteRefusalLocked(l)
			if len(ps.dead) != len(ps.told.Dead) {
				ps.tellMachineLocked()
			}
			done(nil)
			return
		}

		took := max(ps.now()-sent, 1) // a roundTrip of 0 means unknown
		if l.roundTrip == 0 || took < l.roundTrip {
			l.roundTrip = took
		}
		ps.answeredLocked(l, a)
		ps.clockSync.noteAnswer(l.name, sent, a.Time)
		done(a)
	})
}

// queryTimeout bounds the wait in query.
const queryTimeout = time.Second

// query posts a transport message without items, and waits for the answer. The caller must not hold
// the lock.
func (e *env) query(peer cluster.Peer, h *header) (a answer, ok bool) {
	answered := post(e.ctx, peer, e.deadlineIn(queryTimeout), encode(nil, h.code))
	if answered == nil {
		return a, false
	}
	return *answered, true
}

// noteHeartbeatLocked tells the meter how busy a heartbeat's sender is. It also tells the session which of
// this node's heartbeats has arrived there, because the session gets no answer to most of them.
func (ps *peers) noteHeartbeatLocked(m *ownership.Message) {
	beat, isHeartbeat := m.Body.(ownership.Heartbeat)
	if !isHeartbeat {
		return
	}
	ps.meter.NotePeerDelay(beat.Health.Delay)

	if beat.Echo == 0 || m.To != ps.self {
		return
	}
	l := ps.byID[m.From.ID]
	if l == nil || l.process != m.From {
		return
	}
	// A peer that no longer hears this node repeats its last echo, which is no new answer.
	if beat.Echo > l.echo {
		l.echo = beat.Echo
		l.peer.NoteEcho(ps.now() - beat.Echo)
	}
}
