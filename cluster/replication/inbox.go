package replication

import (
	"slices"

	"github.com/murmurate/murmurate/cluster/ownership"
	"github.com/murmurate/murmurate/internal/invariants"
)

// inbox is the receiving end of a stream.
//
// Invariant: every number in early is above next, by less than window.
type inbox struct {
	from  ownership.Process
	next  uint64            // the number of the message to deliver next
	early map[uint64][]byte // transport messages that have overtaken an earlier one
	// pieces holds the part of a large item that has arrived so far.
	pieces []byte
}

// accept receives a transport message, and calls deliver with the items of each message that is now
// next in order. It reports false if the sender must send the message again.
func (in *inbox) accept(h *header, items []byte, deliver func([]byte)) bool {
	if h.Oldest > in.next { // the sender has abandoned what came before
		in.next = h.Oldest
		in.pieces = nil
		clear(in.early)
	}

	switch {
	case h.Number < in.next:
		// The message was delivered or abandoned. Acknowledge it, because the first answer may be lost.
	case h.Number >= in.next+window:
		return false
	case h.Number > in.next:
		in.early[h.Number] = slices.Clone(items)
	default:
		// Deliver this message, and then those that have been waiting for it.
		due := true
		for due {
			delete(in.early, in.next)
			in.next++
			deliver(items)
			items, due = in.early[in.next]
		}
	}

	if invariants.Enabled {
		in.checkInvariants()
	}
	return true
}

// join collects a piece. After the last piece it returns the item, as decodeItems would, and until
// then nil.
func (in *inbox) join(piece *pieceItem) (it item, ok bool) {
	in.pieces = append(in.pieces, piece.Bytes...)
	if !piece.Last {
		return nil, true
	}
	whole := in.pieces
	in.pieces = nil
	for it, ok := range decodeItems(whole) {
		return it, ok
	}
	return nil, true
}

// inboxLocked returns the inbox for a process's stream. A member that has restarted gets a new inbox.
// The result is nil for its previous process, whose late messages must be refused.
func (ss *streamSet) inboxLocked(from ownership.Process) *inbox {
	in := ss.inboxes[from.ID]
	if in == nil || in.from.Instance < from.Instance {
		in = &inbox{from: from, early: make(map[uint64][]byte)}
		ss.inboxes[from.ID] = in
	}
	if in.from != from {
		return nil
	}
	return in
}
