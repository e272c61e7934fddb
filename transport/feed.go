package transport

// Feed is a set of records that is replicated to every node. Each node numbers the changes in
// the order in which it receives them. Unlike a [Placement], a feed has no digest: each
// connection remembers the last number that it has sent, and a new connection sends everything.
// A record that the node already has is not a change, and gets no number.
//
// Several connections call a Feed's methods concurrently.
type Feed interface {
	// Head returns the number of the latest change, or 0 if there is none. It is called for
	// every write and must be cheap.
	Head() uint64
	// Since appends to b the records that changed after the given number, in order, up to limit
	// bytes but at least one record. upTo is the number of the last change covered. Since
	// appends nothing if all those changes have been superseded.
	Since(b []byte, after uint64, limit int) (out []byte, upTo uint64)
	// Merge applies records that a peer's Since produced. They must be in effect when it
	// returns; replies that the peer sent after them are delivered only then. records is valid
	// only during the call.
	Merge(records []byte) error
}

// feeder exchanges a feed's records with one peer.
type feeder struct {
	feed Feed   // nil if there is none
	sent uint64 // the number of the last change sent
}

// append appends frames with the records that were not sent yet. It stops after feedBurst bytes,
// so that a long feed delays heartbeats for a bounded time.
func (f *feeder) append(b []byte) []byte {
	if f.feed == nil {
		return b
	}
	for begun := len(b); f.sent < f.feed.Head() && len(b)-begun < feedBurst; {
		start := len(b)
		b = openFrame(b, frameFeed)
		b, f.sent = f.feed.Since(b, f.sent, feedFrameBytes)
		if len(b) == start+headerBytes {
			return b[:start]
		}
		b = closeFrame(b, start)
	}
	return b
}

// merge applies records from the peer. Without a feed, it ignores them.
func (f *feeder) merge(records []byte) error {
	if f.feed == nil {
		return nil
	}
	return f.feed.Merge(records)
}
