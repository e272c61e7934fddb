package replication

import (
	"slices"
	"time"

	"github.com/murmurate/murmurate/cluster/ownership"
	"github.com/murmurate/murmurate/internal/overload"
	"github.com/murmurate/murmurate/internal/timing"
)

// A change of members sends several ownership messages for each of thousands of partitions. A peer
// handles its connection in order, so on a busy host checks and heartbeats would wait behind them for
// longer than a lease. So they are sent in batches, each after the peer has handled the previous one.

const (
	// A batch has up to Scale.BatchMessages messages and about batchBytes.
	batchBytes = windowBytes / 2
	// A batch grows by as many messages for each batchRoundTrip of the peer's round-trip time.
	batchRoundTrip = 10 * time.Millisecond
	// A batch is slow if the peer needs longer than slowBatch for it. maxRest bounds the rest that follows.
	slowBatch = 25 * time.Millisecond
	maxRest   = 200 * time.Millisecond
	// A stopping node has only a few seconds. So beyond restAllowance, rests take one part in restRatio of the time.
	restAllowance = time.Second
	restRatio     = 10
)

// handoffSender builds the batches of all streams, and tells the machine which peers are behind.
type handoffSender struct {
	*env
	holdings *holdings
	streams  *streamSet

	// callsUntil has, by partition, the deadline of the latest call that this node was asked to confirm.
	callsUntil []ownership.Time
	// congested is what the machine was last told.
	congested ownership.Congested
	// sent counts the partitions that this process has handed off.
	sent uint64
}

func newHandoffSender(e *env, holdings *holdings, streams *streamSet) *handoffSender {
	return &handoffSender{env: e, holdings: holdings, streams: streams, callsUntil: make([]ownership.Time, e.scale.Partitions)}
}

// handoff paces the messages of a stream that copy or move partitions.
type handoff struct {
	// deferred are the ownership messages that wait for a batch. Their counters are read only when
	// the batch is built.
	deferred deferredQueue
	// missed are the full copies that the peer has asked for. They follow the deferred messages.
	missed []missedItem
	// lastBatch and lastTransfer are the transport messages in which the latest batch and Transfer end.
	lastBatch, lastTransfer *streamMessage
	// callsUntil is the deadline of the latest durable call that the stream has carried.
	callsUntil ownership.Time
	// allowanceAt is when all of restAllowance is available again.
	allowanceAt ownership.Time
	// restUntil is when the next batch or Transfer may be sent, or 0 without a rest.
	restUntil ownership.Time
}

// postpone has an ownership message wait for a batch.
func (h *handoff) postpone(m *ownership.Message) { h.deferred.push(m) }

// postponeCopy has the full copy that the peer asks for wait for a batch.
func (h *handoff) postponeCopy(m missedItem) {
	if !slices.Contains(h.missed, m) {
		h.missed = append(h.missed, m)
	}
}

// noteDurableCall records that the stream carries the record of a call.
func (h *handoff) noteDurableCall(now ownership.Time) { h.callsUntil = now + timing.Deadline }

// isPacedBy reports whether the next batch or Transfer waits for the answer to m.
func (h *handoff) isPacedBy(m *streamMessage) bool { return m == h.lastBatch || m == h.lastTransfer }

// restIfSlow follows the answer to m. A durable call passes through the driver of its owner and
// of each replica several times. If a slow peer always had a batch to work on, the call would wait for
// one each time, and miss its deadline. So the calls get as much of the peer's time as the batch took.
func (h *handoff) restIfSlow(m *streamMessage, now ownership.Time, roundTrip time.Duration) {
	if !h.isPacedBy(m) {
		return
	}
	took := now - m.queued - roundTrip
	hasAllowance := h.allowanceAt < now+restRatio*restAllowance
	if took <= slowBatch || now > h.callsUntil || !hasAllowance {
		return
	}

	// A batch and a Transfer can be answered together, and then share one rest.
	from := max(h.restUntil, now)
	h.restUntil = max(from, now+min(took, maxRest))
	h.allowanceAt = max(h.allowanceAt, now) + restRatio*(h.restUntil-from)
}

func (h *handoff) resting() bool { return h.restUntil != 0 }

// endRestsLocked ends the rests that are over.
func (ho *handoffSender) endRestsLocked() {
	for _, s := range ho.streams.inTurn {
		if s.handoff.resting() && ho.now() >= s.handoff.restUntil {
			s.handoff.restUntil = 0
		}
	}
}

// nextRestEndLocked returns when the first rest ends, or ownership.Never.
func (ho *handoffSender) nextRestEndLocked() ownership.Time {
	end := ownership.Never
	for _, s := range ho.streams.inTurn {
		if s.handoff.resting() {
			end = min(end, s.handoff.restUntil)
		}
	}
	return end
}

// pending reports whether m, which may be nil, has yet to be acknowledged.
func (m *streamMessage) pending() bool { return m != nil && m.state != acknowledged }

// enqueueBatchLocked queues the next batch, unless the peer has yet to acknowledge the previous one.
func (ho *handoffSender) enqueueBatchLocked(s *stream, roundTrip time.Duration, busy overload.Load) {
	if s.paused || s.handoff.lastBatch.pending() || s.handoff.resting() {
		return
	}

	// Waiting for a processor lengthens each round trip as distance does, whatever the size of the batch.
	roundTrip += max(busy.Delay, busy.PeerDelay)
	room := ho.scale.BatchMessages * int(1+roundTrip/batchRoundTrip)
	for room > 0 && s.handoff.deferred.len() > 0 && s.bytes < batchBytes {
		m := s.handoff.deferred.pop()
		if ho.enqueueDeferredLocked(s, m) {
			s.handoff.lastBatch = s.queue[len(s.queue)-1]
			room--
		}
	}

	for room > 0 && len(s.handoff.missed) > 0 && s.bytes < batchBytes {
		m := s.handoff.missed[0]
		s.handoff.missed = s.handoff.missed[1:]
		if ho.enqueueCopyLocked(s, m) {
			s.handoff.lastBatch = s.queue[len(s.queue)-1]
			room--
		}
	}
}

// enqueueDeferredLocked queues an ownership message with its counters. If the message's epoch has ended
// while it waited, it drops the message and reports false.
func (ho *handoffSender) enqueueDeferredLocked(s *stream, m *ownership.Message) bool {
	c := ho.parent.authorityLocked().Config(m.Scope)
	if c == nil || c.Version != m.Version {
		return false
	}
	ho.streams.enqueueOwnershipLocked(s, m, ho.holdings.attachmentLocked(m))
	return true
}

// expediteLocked queues a partition's deferred snapshot or Ack at once, because a call waits for it.
func (ho *handoffSender) expediteLocked(s *stream, scope ownership.Scope, partition int) {
	for _, m := range s.handoff.deferred.takeAwaited(scopedPartition{scope, partition}) {
		ho.enqueueDeferredLocked(s, m)
	}
}

// sendAckLocked queues an Ack. After a Drop, this node confirms no more writes of the partition, so
// its calls wait until the owner has the Ack. Without such a call the Ack waits for a batch, or those of
// several replicas would pile up at a busy owner.
func (ho *handoffSender) sendAckLocked(ack *ownership.Message) {
	s := ho.streams.toLocked(ack.To)
	if s == nil {
		return
	}
	s.handoff.postpone(ack)

	p := ack.Body.(ownership.Ack).Partition
	dropped := ho.holdings.tablesLocked(ack.Scope).partitions[p].copy.Role == ownership.None
	if dropped && ho.now() <= ho.callsUntil[p] {
		ho.expediteLocked(s, ack.Scope, p)
	}
}

// noteCallLocked follows a record or a request of a partition's owner. Its call may be waiting for the
// Ack of a Drop, which is either deferred or yet to be sent.
func (ho *handoffSender) noteCallLocked(owner ownership.Process, scope ownership.Scope, p int) {
	ho.callsUntil[p] = ho.now() + timing.Deadline
	if s := ho.streams.outgoing[owner.ID]; s != nil && ho.parent.authorityLocked().Role(scope, p) == ownership.None {
		ho.expediteLocked(s, scope, p)
	}
}

// enqueueTransferLocked queues a Transfer. It cannot wait, because nobody decides its partition meanwhile.
func (ho *handoffSender) enqueueTransferLocked(s *stream, m *ownership.Message) {
	ho.sent++
	ho.streams.enqueueOwnershipLocked(s, m, ho.holdings.attachmentLocked(m))
	s.handoff.lastTransfer = s.queue[len(s.queue)-1]
}

// noteCongestionLocked tells the machine which peers have yet to handle a Transfer, if that has changed.
func (ho *handoffSender) noteCongestionLocked() (changed bool) {
	var congested ownership.Congested
	for _, s := range ho.streams.inTurn {
		if s.handoff.lastTransfer.pending() || s.handoff.resting() {
			congested = append(congested, s.to.ID)
		}
	}

	slices.Sort(congested)
	if slices.Equal(congested, ho.congested) {
		return false
	}

	ho.congested = congested
	ho.parent.postLocked(congested)
	return true
}

// enqueueCopyLocked queues the full copy that a replica has asked for. It reports false if either node
// no longer has its role.
func (ho *handoffSender) enqueueCopyLocked(s *stream, m missedItem) bool {
	r := ho.parent.authorityLocked()
	w, replicas, _ := r.Header(m.Scope, m.Partition, ownership.Available)
	if !slices.Contains(replicas, s.to.ID) || ho.streams.toReplicaLocked(r, m.Scope, s.to.ID) != s {
		return false
	}

	ho.holdings.catchUpLocked(m.Partition)
	t := ho.holdings.scopes[m.Scope]
	state := t.owned.State(ho.system.Now(), m.Partition)
	ho.streams.enqueueLocked(s, &changesItem{
		Scope:   m.Scope,
		Version: w.Version,
		Full:    true,
		Changes: []change{{Partition: m.Partition, Term: w.Term, Number: t.lastChange[m.Partition], State: state}},
	})
	return true
}
