package replication

import (
	"github.com/murmurate/murmurate/cluster/ownership"
)

// Receive handles a transport message from the named member, and returns the answer. It does not wait
// for the network or the disk.
func (d *Driver) Receive(from string, message []byte) []byte {
	var h header
	a := answer{Capabilities: capabilities}
	items, ok := decodePrefix(message, h.code)
	d.update(func() {
		if !ok || !d.activeLocked() {
			return
		}

		a.Process = d.self
		a.InCluster = d.authorityLocked().inCluster()
		a.Time = d.clockSync.stamp()

		switch {
		case h.Evict != nil:
			err := d.evictLocked(*h.Evict)
			a.Accepted = true
			a.Refusal = refusalCode(err)
		case h.From.ID == 0:
			// The sender is a client.
			d.answerClientLocked(from, &h, &a)
		case h.From.ID == d.self.ID || d.peers.isCloneLocked(from, h.From):
			// The sender runs on a copy of a member's data directory, and must not vote in its place.
		case !a.InCluster && d.peers.byID[h.From.ID] == nil:
			// A new node must not adopt a cluster that it cannot answer. It could neither join
			// that cluster, nor found another once the members are gone.
		case h.Number == 0:
			// Greetings, heartbeats and Paxos messages belong to no stream.
			a.Accepted = true
			d.streams.noteDeliveredLocked(&h)
			d.deliverLocked(h.From, new(inbox), items)
		case h.To == d.self:
			// The condition rejects a stream that was meant for an earlier process at this address.
			d.streams.noteDeliveredLocked(&h)
			d.receiveForStreamLocked(&h, items, &a)
		}

		d.peers.noteMessageLocked(from)
	})
	return encode(make([]byte, 0, usualHeaderBytes), a.code)
}

// receiveForStreamLocked passes a transport message to the inbox of its sender, and delivers the items that
// are then next in order.
func (d *Driver) receiveForStreamLocked(h *header, items []byte, a *answer) {
	in := d.streams.inboxLocked(h.From)
	if in == nil {
		return
	}
	a.Accepted = in.accept(h, items, func(items []byte) { d.deliverLocked(h.From, in, items) })
	a.Delivered = in.next
}

// deliverLocked handles the items of one transport message in order.
func (d *Driver) deliverLocked(from ownership.Process, in *inbox, items []byte) {
	if d.peers.reviveLocked(from.ID) {
		d.probes.scheduleLocked()
	}

	for it, ok := range decodeItems(items) {
		if piece, is := it.(*pieceItem); is && ok {
			it, ok = in.join(piece)
		}
		if !ok {
			d.log.Error("ignoring a malformed message of a peer", "member", d.authorityLocked().name(from.ID))
			break
		}
		switch it := it.(type) {
		case *ownershipItem:
			it.From = from
			d.peers.noteHeartbeatLocked(&it.Message)
			if _, isAck := it.Body.(ownership.Ack); isAck {
				d.progressAt = d.now() // a slow peer can take copies for long before it can take a partition
			}
			d.events = append(d.events, input{event: &it.Message, attached: it.Attached})
			d.runLocked()
		case *recordsItem:
			d.replicator.receiveRecordsLocked(from, it)
		case *changesItem:
			d.replicator.receiveChangesLocked(from, it)
		case *missedItem:
			d.replicator.receiveMissedLocked(from, it)
		case *requestItem:
			d.confirmer.receiveRequestLocked(from, it)
		case *confirmItem:
			d.confirmer.receiveConfirmLocked(from, it)
		}
	}
}
