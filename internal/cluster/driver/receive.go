package driver

import (
	"github.com/murmurate/murmurate/internal/cluster/ownership"
)

// Receive takes in a transport message of the member named from, and returns the answer. It does
// not wait for the network or the disk.
func (d *Driver) Receive(from string, message []byte) []byte {
	var h header
	a := answer{Capabilities: capabilities}
	items, ok := decodePrefix(message, h.code)
	d.update(func() {
		if !ok || !d.active() {
			return
		}
		a.Process, a.InCluster = d.self, d.authority().Config(ownership.Primary).Epoch > 0
		a.Time = d.timestamp()
		switch {
		case h.Evict != nil:
			a.Accepted, a.Refusal = true, refusalCode(d.evict(*h.Evict))
		case h.From.ID == 0 || h.From.ID == d.self.ID || d.isClone(from, h.From):
		case !a.InCluster && d.byID[h.From.ID] == nil:
			// A new node must not adopt a cluster that it cannot answer. It could neither join
			// that cluster, nor found another once the members are gone.
		case h.Number == 0:
			a.Accepted = true
			d.deliver(h.From, new(inbox), items)
		case h.To == d.self:
			d.receiveForStream(&h, items, &a)
		}
		if l := d.links[from]; l != nil && l.process.ID == 0 && !l.clone {
			l.greetAt = 0 // it has become active
		}
	})
	return encode(make([]byte, 0, usualHeaderBytes), a.code)
}

// receiveForStream takes in a transport message of the sender's stream.
func (d *Driver) receiveForStream(h *header, items []byte, a *answer) {
	in := d.inboxes[h.From.ID]
	if in == nil || in.from.Instance < h.From.Instance {
		in = &inbox{from: h.From, early: make(map[uint64][]byte)}
		d.inboxes[h.From.ID] = in
	}
	if in.from == h.From {
		a.Accepted = in.accept(h, items, func(items []byte) { d.deliver(h.From, in, items) })
	}
}

// deliver handles the items of one transport message in order.
func (d *Driver) deliver(from ownership.Process, in *inbox, items []byte) {
	if l := d.byID[from.ID]; d.dead[from.ID] && (l == nil || !l.refused) {
		d.noteAlive(from.ID)
		d.tellPeers()
		d.probeSoon()
	}
	var marks []*requestItem
	for it, ok := range decodeItems(items) {
		if piece, is := it.(*pieceItem); is && ok {
			it, ok = in.join(piece)
		}
		if !ok {
			d.log.Error("ignoring a malformed message of a peer", "member", d.authority().name(from.ID))
			break
		}
		switch it := it.(type) {
		case *ownershipItem:
			d.storeMarks(from, marks) // the message may read or replace their book
			marks = nil
			it.From = from
			d.events = append(d.events, input{&it.Message, it.Attached})
			d.run()
		case *recordsItem:
			d.receiveRecords(from, it)
		case *changesItem:
			d.receiveChanges(from, it)
		case *missedItem:
			d.receiveMissed(from, it)
		case *requestItem:
			if answered := d.receiveRequest(from, it); !answered {
				marks = append(marks, it)
			}
		case *confirmItem:
			d.receiveConfirm(from, it)
		}
	}
	d.storeMarks(from, marks)
}
