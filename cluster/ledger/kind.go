package ledger

import (
	"time"

	"github.com/murmurate/murmurate/limiter"
)

// entryKind says what an entry holds. The values are stored and must not change. A node keeps and
// replicates the kinds that it does not know.
//
// key.go makes the keys of all kinds. The file that is named below reads and writes a kind's [Value].
type entryKind uint8

const (
	// kindQuota is one of the kinds of counters (counter.go). The kind of a counter is its algorithm.
	kindQuota = entryKind(limiter.Quota)

	// kindCallID says that a check with an ID was charged (callid.go).
	kindCallID entryKind = 0x40
	// kindMarkedCharge and kindMarkedSettlement are receipts in the form of release 0.3 (marks.go).
	kindMarkedCharge     entryKind = 0x41
	kindMarkedSettlement entryKind = 0x42
	// kindReceipt is an open or settled receipt (receipt.go).
	kindReceipt entryKind = 0x43
	// kindTicket is the latest call of a node's slot (ticket.go).
	kindTicket entryKind = 0x44
	// kindReset says when a counter was last reset (reset.go), or when a key was erased (erase.go).
	kindReset entryKind = 0x45
	// kindReceiptsSince says since when the book has had every open receipt (receipt.go).
	kindReceiptsSince entryKind = 0x46
	// kindDroppedUntil says up to when a key's receipts or a partition's tickets may be missing (evict.go).
	kindDroppedUntil entryKind = 0x47
	// kindHead and kindAncestors hold a book's version on disk (version.go).
	kindHead      entryKind = 0x48
	kindAncestors entryKind = 0x49
	// kindEvent is a threshold event that has not been delivered (event.go).
	kindEvent entryKind = 0x4a

	// kindSavedSpans says of which checks restored backups had every open receipt (backup.go).
	kindSavedSpans entryKind = 0x50
	// kindUsage has the closed periods of a counter, and its key (usageentry.go).
	kindUsage entryKind = 0x51
	// kindAdjustment says that an adjustment with an ID was applied (adjust.go). Unlike the ID of a
	// check, it is never evicted.
	kindAdjustment entryKind = 0x52
	// kindDescriptions has the successive descriptions of a policy (description.go).
	kindDescriptions entryKind = 0x53
	// kindOrigin says in which cluster a book began (origin.go), or what other clusters have added to it (addend.go).
	kindOrigin entryKind = 0x55
	// kindExported lasts as long as the last ticket that a backup has seen in the partition (voided.go).
	kindExported entryKind = 0x56
	// kindVoided is the tombstone of a voided check that a backup may have (voided.go).
	kindVoided entryKind = 0x57
	// kindTransfer is how much of a period one spelling of a key has released, or another has received (transfer.go).
	kindTransfer entryKind = 0x5e
)

// These bits are added to another kind.
const (
	// periodBit turns the kind of a counter into that of a [Period] of it (wrongclockperiod.go).
	periodBit = 0x20
	// asideBit marks, on disk, the entries of a book that is set aside (holding.go).
	asideBit = 0x80
)

func (k entryKind) isCounter() bool { return limiter.Algorithm(k).Windowed() }

// isCall reports whether entries of the kind describe single calls, so that traffic determines their number.
func (k entryKind) isCall() bool { return k >= kindCallID && k <= kindTicket }

func (k entryKind) isVersion() bool { return k == kindHead || k == kindAncestors }

func (k entryKind) isAside() bool { return k&asideBit != 0 }

// isPeriod reports whether entries of the kind hold a [Period], even if their book is set aside.
func (k entryKind) isPeriod() bool {
	counter := k &^ (periodBit | asideBit)
	return k&periodBit != 0 && counter.isCounter()
}

// mayBeInBackups reports whether a backup of any release can have entries of the kind.
func (k entryKind) mayBeInBackups() bool {
	staysInCluster := k == kindTicket || k == kindEvent || k == kindReceiptsSince || k.isVersion()
	if staysInCluster {
		return false
	}
	return k.isCounter() || (k >= kindCallID && !k.isAside())
}

// isBackedUp reports whether this release saves and restores the kind. Release 0.4 also saves those that
// it does not know, although they concern only the cluster that wrote them.
func (k entryKind) isBackedUp() bool {
	return k.mayBeInBackups() && k != kindOrigin && k != kindExported && k != kindVoided
}

// InBackups reports whether a backup can have entries of a kind, which is the Algorithm of their [Key].
// That includes the kinds of later releases.
func InBackups(kind limiter.Algorithm) bool { return entryKind(kind).mayBeInBackups() }

// LongestLife returns a bound on how long an entry lasts, unless it is a counter or of a later release.
// kind is the Algorithm of its [Key].
func LongestLife(kind limiter.Algorithm) (life time.Duration, bounded bool) {
	k := entryKind(kind)
	if k == kindReset {
		return time.Duration(maxResetMemory), true
	}
	bounded = k.isCall() || k == kindDroppedUntil || k == kindSavedSpans
	return time.Duration(shareLife), bounded
}

func (e Entry) kind() entryKind { return kindOf(e.Key) }

// IsUsage reports whether e has the closed periods of a counter.
func (e Entry) IsUsage() bool { return e.kind() == kindUsage }

// IsDescriptions reports whether e has the descriptions of a policy.
func (e Entry) IsDescriptions() bool { return e.kind() == kindDescriptions }
