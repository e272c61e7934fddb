package membership

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/murmurate/murmurate/cluster"
)

// Change describes how a node's settings differ from those with which its cluster last accepted it.
// If a peer rejects such a node and none accepts it, the node is not admitted and does not become
// ready. It would otherwise serve alone, and a rollout would go on to the next node.
type Change struct {
	// Settings names the changed settings for the operator. It is empty if no cluster is known to have
	// accepted the node yet, as on every node without a data directory.
	Settings []string
	// FormerLabel is the previous Options.Label, or "" if that has not changed.
	FormerLabel string
	// Accepted is called once, when a peer has accepted the node. It must not block or call the Membership.
	Accepted func()
}

// trial is the state of a Change that no peer has accepted yet. Membership.mu guards it.
type trial struct {
	// rejection says which peer has rejected this node, and what to do. Only an acceptance ends it, because
	// a moment in which that peer is unreachable must not make this node ready.
	rejection string
	// rejecters are the addresses that have rejected this node in the current round.
	rejecters map[string]bool
	// answered is set once an exchange that this node has begun has reached another node.
	answered bool
}

// isFirst reports whether the node has no earlier settings.
func (c *Change) isFirst() bool { return len(c.Settings) == 0 }

// onTrial reports whether this node has a Change that no peer has accepted.
func (m *Membership) onTrial() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.trial != nil
}

// Rejected reports whether this node stays out of service because a peer rejects its settings.
func (m *Membership) Rejected() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.rejectionLocked() != ""
}

// rejectionLocked explains why this node stays out of service for its Change, or returns "". It gives the other
// peers until aloneTimeout to accept the node.
func (m *Membership) rejectionLocked() string {
	if m.trial == nil || time.Since(m.progress.started) < aloneTimeout {
		return ""
	}
	return m.trial.rejection
}

// changeAllowsAdmissionLocked reports whether a peer has accepted this node's settings, or all have been
// asked and none has rejected them. A new node has no sign of a mistake, so it does not wait for silent seeds.
func (m *Membership) changeAllowsAdmissionLocked() bool {
	if m.trial != nil && m.o.Change.isFirst() {
		return !m.hasRejectionLocked()
	}
	return m.trial == nil || (m.seedsTried.Load() && m.trial.rejection == "")
}

// hasRejectionLocked reports whether a peer has rejected this node, and none has accepted it.
func (m *Membership) hasRejectionLocked() bool { return m.trial != nil && m.trial.rejection != "" }

// judgeChange notes the outcome of an exchange that this node has begun. An exchange that a peer has begun
// proves nothing: with a secondary key, this node can read a peer that cannot read its answer.
func (m *Membership) judgeChange(t target, err error) {
	switch {
	case !m.onTrial():
	case err != nil:
		m.noteRejection(t, err)
	case m.table.size() > 0: // otherwise a load balancer has led this node to itself
		m.noteAnswer()
	}
}

// noteAnswer records an exchange with another node. It ends the trial if that node's cluster has an active
// member. Otherwise the two may have started together with the same mistake, as in a rollout of several at once.
func (m *Membership) noteAnswer() {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.trial == nil {
		return
	}
	m.trial.answered = true
	if slices.ContainsFunc(m.table.boots(), func(b boot) bool { return b.State != cluster.StateJoining }) {
		m.acceptLocked()
	}
}

// judgeRound ends the trial once all peers have been asked, if the nodes with this node's settings outnumber
// those that reject them. A new node that has turned out to be the only one needs no peer for that.
func (m *Membership) judgeRound() {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.trial == nil {
		return
	}
	peers := m.table.size()
	hasAlikePeer := m.trial.answered && peers > 0
	isOnlyNode := m.o.Change.isFirst() && !m.seedsPending && peers == 0 && !m.hasRejectionLocked()
	outnumbers := 1+peers > len(m.trial.rejecters)
	clear(m.trial.rejecters)
	if isOnlyNode || (hasAlikePeer && outnumbers) {
		m.acceptLocked()
	}
}

func (m *Membership) acceptLocked() {
	m.trial = nil
	m.o.Change.Accepted()
}

// noteRejection records a failed exchange if it shows that t has the former settings.
func (m *Membership) noteRejection(t target, err error) {
	m.mu.Lock()
	undecided := m.mayBeRejectedLocked()
	m.mu.Unlock()
	if !undecided {
		return
	}

	change := m.o.Change
	reason := explainJoin(err)
	switch reason {
	case otherSecret, onlyPeerEncrypts, onlyNodeEncrypts, otherShared:
		// The error itself shows that the peer has other settings.
	case closedUnanswered:
		// A proxy without a backend hangs up too, and so does a stranger at a former member's address.
		if change.FormerLabel == "" || !m.answersToLabel(t, change.FormerLabel) {
			return
		}
		reason = "has the previous cluster.label"
	default:
		return
	}

	m.mu.Lock()
	defer m.mu.Unlock()
	// The lock was free during answersToLabel, so another peer may have accepted this node meanwhile.
	if m.mayBeRejectedLocked() {
		m.trial.rejecters[t.addr] = true
		m.trial.rejection = cmp.Or(m.trial.rejection, change.describeRejection(t.addr, reason))
	}
}

// describeRejection says that the node at addr has rejected this one, and what to do.
func (c *Change) describeRejection(addr, reason string) string {
	const onPurpose = "stop all nodes first (see docs/reference/failures.md#another-label-or-secret)"
	if c.isFirst() {
		return fmt.Sprintf("the node at %s %s: give this node the same cluster.secret and cluster.identity_key, and restart it; "+
			"to change them on purpose, %s", addr, reason, onPurpose)
	}
	return fmt.Sprintf("this node's data directory was last used with another %s, and the node at %s %s: "+
		"undo the change and restart this node; to make it on purpose, %s", strings.Join(c.Settings, " and "), addr, reason, onPurpose)
}

// mayBeRejectedLocked reports whether a rejection would be in time. A node that has become ready
// goes on, as it does in any other trouble with its peers.
func (m *Membership) mayBeRejectedLocked() bool { return m.trial != nil && !m.progress.ready }

// Messages that memberlist answers with an error, and that change nothing. Each is a message type
// followed by an impossible header: that of an encrypted message, and that of a compressed one.
const (
	unreadableEncrypted = "\x0a\xff\xff\xff\xff"
	unreadablePlain     = "\x09\xc1"
)

// answersToLabel reports whether t is there and has the given label. A node hangs up on a stream
// for another recipient or label, and answers any other that it cannot read.
func (m *Membership) answersToLabel(t target, label string) bool {
	conn, err := m.transport.DialTimeout(t.addr, streamTimeout)
	if err != nil {
		return false
	}
	defer func() { _ = conn.Close() }() // the answer is all that matters

	message := unreadablePlain
	if len(m.o.GossipKey) > 0 {
		message = unreadableEncrypted
	}
	// A stream's label header is the same as a packet's.
	labelled, labelErr := memberlist.AddLabelHeaderToPacket([]byte(message), label)
	deadlineErr := conn.SetDeadline(time.Now().Add(streamTimeout))
	if errors.Join(labelErr, deadlineErr) != nil {
		return false
	}
	stream := append(encodeRecipient(t.recipient), labelled...)
	if _, err := conn.Write(stream); err != nil {
		return false
	}
	_, err = io.ReadFull(conn, make([]byte, 1))
	return err == nil
}
