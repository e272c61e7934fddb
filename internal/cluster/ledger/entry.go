package ledger

import "github.com/murmurate/murmurate/limiter"

// The kinds of entries, apart from counters, whose kind is their algorithm. They are stored and
// must not change. A node keeps and replicates the kinds that it does not know.
const (
	// kindCallID says that a check with an ID was charged (callid.go).
	kindCallID limiter.Algorithm = 0x40 + iota
	// kindMarkedCharge and kindMarkedSettlement are receipts in the form of release 0.3 (marks.go).
	kindMarkedCharge
	kindMarkedSettlement
	// kindReceipt is an open or settled receipt (receipt.go).
	kindReceipt
	// kindTicket is the latest call of a node's slot (ticket.go).
	kindTicket
	// kindReset has the time of a counter's latest reset in Units (counter.go).
	kindReset
	// kindReceiptsSince has in Units the time since which the book has had every open receipt.
	kindReceiptsSince
	// kindDroppedUntil has in Units the time up to which a key's receipts or a partition's tickets were dropped to make room.
	kindDroppedUntil
	// kindHead and kindAncestors hold a book's version on disk (version.go).
	kindHead
	kindAncestors
	// kindEvent is a threshold event that has not been delivered (event.go).
	kindEvent

	// kindSavedSpans says of which checks restored backups had every open receipt (backup.go).
	kindSavedSpans limiter.Algorithm = 0x50
	// kindUsage has the closed periods of a counter, and its key (usageentry.go).
	kindUsage limiter.Algorithm = 0x51

	// asideBit is added on disk to the kinds of a book that is set aside (holding.go).
	asideBit limiter.Algorithm = 0x80
)

// Value is the content of an entry. The zero value means that there is no such entry.
type Value struct {
	// End is when the entry expires, in Unix ns of the cluster's clock.
	End int64
	// Units is a counter's usage. Other kinds keep their main number here.
	Units int64
	// Extra holds the further fields of the kind. A later release may append some.
	Extra string
	// single is the last field of most counters; see [Value.external].
	single singleStep
}

// never is the End of an entry that does not expire.
const never = limiter.LifetimeEnd

// Exists reports whether v is an entry, and not its absence.
func (v Value) Exists() bool { return v.End != 0 }

// Entry is a key with its value. In a list of changes, the zero Value deletes the key.
type Entry struct {
	Key Key
	Value
}

// Count returns e without its Extra.
func (e Entry) Count() limiter.WindowCount {
	return limiter.WindowCount{ID: e.Key, Window: limiter.Window{Used: e.Units, End: e.End}}
}

// isCall reports whether entries of a kind describe single calls, so that traffic determines their number.
func isCall(kind limiter.Algorithm) bool { return kind >= kindCallID && kind <= kindTicket }
