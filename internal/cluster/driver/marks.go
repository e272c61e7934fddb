package driver

import (
	"slices"

	"github.com/murmurate/murmurate/internal/cluster/ledger"
	"github.com/murmurate/murmurate/internal/cluster/ownership"
	"github.com/murmurate/murmurate/limiter"
)

// Release 0.3 replicates durable counts as marks, each in a request of its own, beside the changes
// of its table. This file translates between those and the ledger's records. It is idle once all
// voters are upgraded.

// markPeers is the driver's state for that translation.
type markPeers struct {
	// protocols says, of each process that has answered, whether it understands records.
	protocols map[ownership.Process]bool
	// unconfirmedMarks has, for each replica, the records whose marks it has yet to confirm, in order.
	unconfirmedMarks map[ownership.Process][]markedRecord
	// heldMessages has the ledger's messages for processes that have not answered yet, in order.
	heldMessages []*ledger.Message
}

func newMarkPeers() markPeers {
	return markPeers{
		protocols:        make(map[ownership.Process]bool),
		unconfirmedMarks: make(map[ownership.Process][]markedRecord),
	}
}

// markedRecord is a record of the ledger that was sent as marks. The ledger gets ack once all the
// requests have ended.
type markedRecord struct {
	ack      ledger.Ack
	requests []*confirmation
}

// speaksRecordsLocked reports whether a process is known to understand the ledger's records.
func (d *Driver) speaksRecordsLocked(p ownership.Process) bool { return d.protocols[p] }

// speaksMarksLocked reports whether a process is known to need marks. Like speaksRecordsLocked, it
// is false for a process that has not answered yet.
func (d *Driver) speaksMarksLocked(p ownership.Process) bool {
	records, known := d.protocols[p]
	return known && !records
}

// noteProtocolLocked records what a process has said about itself.
func (d *Driver) noteProtocolLocked(a *answer) {
	if _, known := d.protocols[a.Process]; !known && a.Process.ID != 0 {
		d.protocols[a.Process] = a.Capabilities&canStoreRecords != 0
		d.stale = true // so that the ledger is told
	}
}

// reviewProtocolsLocked forgets the processes that are gone, and reports whether one of the others
// needs marks.
func (d *Driver) reviewProtocolsLocked(r *routing) (needed bool) {
	for p, records := range d.protocols {
		l := d.byID[p.ID]
		linked := l != nil && l.process == p
		if !linked && !r.Votes(p) {
			delete(d.protocols, p)
		} else if !records {
			needed = true
		}
	}
	return needed
}

// sendableMessagesLocked takes the ledger's messages, but holds back those whose receiver has not answered
// yet. Release 0.3 would skip their records, and its answer to a later mark would confirm them too.
func (d *Driver) sendableMessagesLocked() []*ledger.Message {
	messages := d.o.Ledger.TakeMessages()
	if len(d.heldMessages) > 0 {
		messages = append(d.heldMessages, messages...)
		d.heldMessages = nil
	}

	return slices.DeleteFunc(messages, func(m *ledger.Message) bool {
		_, known := d.protocols[m.To]

		// After its epoch a message is not needed, because such a receiver gets a new snapshot.
		if !known && m.Version == d.published.Load().Config(ownership.Primary).Version {
			d.heldMessages = append(d.heldMessages, m)
		}
		return !known
	})
}

// attachMarks adds a book to counters in the form that release 0.3 reads.
func (p *payload) attachMarks(now limiter.Instant, book *ledger.Book) {
	for _, e := range book.Marks(now) {
		if e.Units > 0 && e.End > now.Wall {
			p.State = e.AppendToState(p.State, now)
			p.Marks = append(p.Marks, markOf(e))
		}
	}
}

func markOf(e ledger.Entry) limiter.WindowCount {
	return limiter.WindowCount{ID: e.Key, Window: limiter.Window{Used: e.Units, End: e.End}}
}

// sendMarksLocked sends the records of a message to a replica of release 0.3.
func (d *Driver) sendMarksLocked(s *stream, m *ledger.Message) {
	now := d.o.Clock.Now()
	for _, r := range m.Records {
		write := ownership.Write{
			From:      d.self,
			Version:   m.Version,
			Partition: r.Partition,
			Term:      r.Position.Term,
			Class:     ownership.Durable,
		}
		sent := markedRecord{ack: ledger.Ack{Partition: r.Partition, Term: write.Term, Sequence: r.Position.Sequence}}
		request := func(change *markChange) {
			d.requests++
			c := newConfirmation(write)
			c.request.Number = d.requests
			c.request.Mark = change
			c.request.joined = true
			c.missing = 1
			s.waiting[d.requests] = c
			d.enqueueLocked(s, &c.request)
			sent.requests = append(sent.requests, c)
		}

		// A takeover keeps the higher of a count and its mark, so a refund must lower both. The
		// requests are joined to the counts, so that they arrive together or not at all.
		d.enqueueLocked(s, countsOf(now, write, r.Changes))
		for _, e := range r.Changes {
			if !ledger.IsMark(e.Key) {
				continue
			}
			// The replica either raises a mark, or lowers one that it has. It takes both to set one.
			if e.Units > 0 {
				request(&markChange{WindowCount: markOf(e)})
			}
			request(&markChange{WindowCount: markOf(e), Lower: true})
		}

		// The ledger waits for an acknowledgment even of a record that has no marks.
		if len(sent.requests) == 0 {
			request(nil)
		}
		d.unconfirmedMarks[m.To] = append(d.unconfirmedMarks[m.To], sent)
	}
}

// countsOf returns the counters among a record's entries as changes of a replica's table.
func countsOf(now limiter.Instant, write ownership.Write, entries []ledger.Entry) *changesItem {
	counts := &changesItem{Version: write.Version}
	for _, e := range entries {
		state := e.AppendToState(nil, now)
		if state != nil {
			counts.Changes = append(counts.Changes, change{Partition: write.Partition, Term: write.Term, State: state})
		}
	}
	return counts
}

// collectMarkAcksLocked tells the ledger of the records whose marks have been answered.
func (d *Driver) collectMarkAcksLocked() {
	isOpen := func(c *confirmation) bool { return !c.ended() }
	for from, records := range d.unconfirmedMarks {
		var acks ledger.Message
		for len(records) > 0 && !slices.ContainsFunc(records[0].requests, isOpen) {
			ack := records[0].ack
			ack.Failed = slices.ContainsFunc(records[0].requests, (*confirmation).failed)
			acks.Acks = append(acks.Acks, ack)
			records = records[1:]
		}
		d.unconfirmedMarks[from] = records
		if len(records) == 0 {
			delete(d.unconfirmedMarks, from)
		}
		d.o.Ledger.Step(func(m *ledger.Machine, now limiter.Instant) { m.Receive(now, from, &acks) })
	}
}

// storeMarksLocked stores the marks that an owner has sent in one transport message, all or none,
// and then confirms them.
func (d *Driver) storeMarksLocked(owner ownership.Process, requests []*requestItem) {
	if len(requests) == 0 {
		return
	}

	d.o.Ledger.Step(func(m *ledger.Machine, _ limiter.Instant) {
		for _, it := range requests {
			m.ReceiveMark(it.Partition, it.Mark.WindowCount, it.Mark.Lower)
		}
	})

	stored := d.o.Ledger.Sync()
	d.running.Go(func() {
		reply := ownership.Confirm
		if stored(diskTimeout) != nil {
			reply = ownership.Refuse
		}
		d.update(func() {
			for _, it := range requests {
				d.replyLocked(owner, it, reply)
			}
		})
	})
}

// handOverToMarksLocked prepares this node to be the replica of a partition that it hands to release 0.3.
func (d *Driver) handOverToMarksLocked(p int) {
	d.catchUpLocked(p)
	table := d.scopes[ownership.Primary].copyTable(p)
	d.o.Ledger.Step(func(m *ledger.Machine, now limiter.Instant) { m.ShareCounts(now, p, table) })
}
