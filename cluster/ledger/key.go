package ledger

import (
	"cmp"
	"math/bits"

	"github.com/cespare/xxhash/v2"

	"github.com/murmurate/murmurate/limiter"
)

// Key identifies an entry. The key of a counter is the table's ID of that counter. Other kinds of entries
// have the same three fields: Algorithm holds the kind, and Subject and Tag hold whatever identifies an entry
// of that kind. Subject.Lo always determines the partition.
//
// The functions in this file make each valid key, and read what a key holds in place of a subject or a
// limit's tag. Keys are stored, so their results must not change.
type Key = limiter.CounterID

// newKey is for the constructors below, and for decoders.
func newKey(kind entryKind, subject limiter.Subject, tag uint64) Key {
	return Key{Subject: subject, Tag: tag, Algorithm: limiter.Algorithm(kind)}
}

func kindOf(key Key) entryKind { return entryKind(key.Algorithm) }

func isCounter(key Key) bool { return kindOf(key).isCounter() }

// asideKey returns the key that an entry has on disk while its book is set aside.
func asideKey(key Key) Key { return newKey(kindOf(key)|asideBit, key.Subject, key.Tag) }

// withoutAside is the inverse of asideKey. It returns any other key unchanged.
func withoutAside(key Key) Key { return newKey(kindOf(key)&^asideBit, key.Subject, key.Tag) }

// hashOf returns a hash that is the same on all nodes and in all releases.
func hashOf(numbers ...uint64) uint64 {
	var buf [64]byte
	return xxhash.Sum64(appendFields(buf[:0], numbers...))
}

// tieBreaker gives keys an arbitrary order that is the same in every run.
func tieBreaker(key Key) uint64 { return key.Subject.Hi ^ key.Subject.Lo ^ key.Tag }

// The following entries belong to one counter, and have the tag of its limit.

// keyLimit identifies a counter without its Subject.Hi. A reset of the whole policy changes that, and the
// keys of calls do not have it.
type keyLimit struct{ lo, tag uint64 }

// limitOf takes the key of a counter, or of its usage entry or reset.
func limitOf(key Key) keyLimit { return keyLimit{key.Subject.Lo, key.Tag} }

// periodID identifies a period of a key's limit, whether it is in a counter or in a usage entry.
type periodID struct {
	keyLimit
	end int64
}

func (id periodID) compare(other periodID) int {
	return cmp.Or(cmp.Compare(id.lo, other.lo), cmp.Compare(id.tag, other.tag), cmp.Compare(id.end, other.end))
}

// resetKey returns the key of the entry that says when a subject's limit was last reset.
func resetKey(subject limiter.Subject, tag uint64) Key { return newKey(kindReset, subject, tag) }

// transferKey returns the key of a subject's running total in the transfer of a source's period.
func transferKey(subject limiter.Subject, tag, pair uint64, p limiter.SourcePeriod) Key {
	return newKey(kindTransfer, subject, hashOf(tag, pair, uint64(p.End), uint64(p.ResetAt)))
}

// usageKey returns the key of a counter's usage entry. Its subject is the key's fingerprint: the counter's
// subject without the salt of the policy's latest reset.
func usageKey(counter Key, salt uint64) Key {
	fingerprint := counter.Subject
	fingerprint.Hi ^= salt
	return newKey(kindUsage, fingerprint, counter.Tag)
}

// counterOfUsage returns the counter of l for the key that a usage entry, of any limit, belongs to.
func counterOfUsage(usage Key, l *limiter.Limit, salt uint64) Key {
	subject := usage.Subject
	subject.Hi ^= salt
	return Key{Subject: subject, Tag: l.Tag(), Algorithm: l.Algorithm}
}

// periodKey returns the key of a counter's [Period] with the given end.
func periodKey(counter Key, end int64) Key {
	return newKey(kindOf(counter)|periodBit, counter.Subject, counter.Tag^uint64(end))
}

// counterOfPeriod is the inverse of periodKey.
func counterOfPeriod(period Key, end int64) Key {
	return newKey(kindOf(period)&^periodBit, period.Subject, period.Tag^uint64(end))
}

// voidedPeriodKey returns the key of the tombstone of a period.
func voidedPeriodKey(id periodID) Key {
	subject := limiter.Subject{Hi: hashOf(id.lo, uint64(id.end)), Lo: id.lo}
	return newKey(kindVoided, subject, id.tag)
}

// The following entries belong to one subject or one of its calls, and have its Subject.Lo. The key of a
// check's ID comes from [limiter.Call.IDRecord].

// erasedKey returns the key of the entry that says when a key was erased. It is a reset without a limit.
func erasedKey(subject limiter.Subject) Key { return resetKey(limiter.Subject{Lo: subject.Lo}, 0) }

func isErasedKey(key Key) bool { return key == erasedKey(key.Subject) }

// droppedKey returns the key of the entry that says up to when the calls with a Subject.Lo may have lost their entries.
func droppedKey(lo uint64) Key { return newKey(kindDroppedUntil, limiter.Subject{Lo: lo}, 0) }

// receiptKey returns the key for a new entry of the call's receipt; see receiptSpan.
func receiptKey(call *limiter.Call) Key {
	subject := limiter.Subject{Hi: hashOf(call.Subject.Hi, call.Receipt.Hi), Lo: call.Subject.Lo}
	if hasExpiry(call.Receipt) {
		return newKey(kindReceipt, subject, call.Receipt.Lo/receiptSpan)
	}
	return newKey(kindReceipt, subject, call.Receipt.Lo)
}

// nearbyReceiptKeys takes the key of a receipt with an expiry, and returns those that another attempt of its check can have.
func nearbyReceiptKeys(key Key) [3]Key {
	return [...]Key{newKey(kindReceipt, key.Subject, key.Tag-1), key, newKey(kindReceipt, key.Subject, key.Tag+1)}
}

// markedChargeKey returns the key of the mark that says what the call's receipt has charged to a limit.
func markedChargeKey(call *limiter.Call, tag uint64) Key {
	return newKey(kindMarkedCharge, call.ReceiptSubject(), tag)
}

// markedSettlementKey returns the key of the mark that says that the call's receipt is settled.
func markedSettlementKey(call *limiter.Call) Key {
	return newKey(kindMarkedSettlement, call.ReceiptSubject(), 0)
}

// adjustmentKey returns the key of an adjustment's ID. It leaves out Subject.Hi, which a reset of the policy changes.
func adjustmentKey(call *limiter.Call) Key {
	subject := limiter.Subject{Hi: call.ID.Hi, Lo: call.Subject.Lo}
	return newKey(kindAdjustment, subject, call.ID.Lo)
}

// voidedKey returns the key of the tombstone of an ID or a receipt.
func voidedKey(key Key) Key {
	subject := limiter.Subject{Hi: hashOf(key.Subject.Hi, uint64(kindOf(key))), Lo: key.Subject.Lo}
	return newKey(kindVoided, subject, key.Tag)
}

// Key returns the key of the event's entry. The owner and the node that received the call get the same.
func (e *Event) Key() Key {
	tag := hashOf(e.Tag, uint64(e.Percent), xxhash.Sum64String(e.Label))
	return newKey(kindEvent, e.Subject, tag)
}

// The following entries belong to a whole partition.

func (m *Machine) partitionOf(s limiter.Subject) int {
	p, _ := bits.Mul64(s.Point(), uint64(len(m.holdings)))
	return int(p)
}

// partitionSubject returns the subject of a partition's own entries. Its point is the middle of the partition.
func (m *Machine) partitionSubject(p int) limiter.Subject {
	const inverseOfPoint = 0xf1de83e19937733d // undoes the multiplication in Subject.Point
	middle, _ := bits.Div64(uint64(p), 1<<63, uint64(len(m.holdings)))
	return limiter.Subject{Lo: middle * inverseOfPoint}
}

func (m *Machine) partitionKey(p int, kind entryKind, tag uint64) Key {
	return newKey(kind, m.partitionSubject(p), tag)
}

func (m *Machine) headKey(p int) Key { return m.partitionKey(p, kindHead, 0) }

func (m *Machine) ancestorsKey(p int) Key { return m.partitionKey(p, kindAncestors, 0) }

func (m *Machine) receiptsSinceKey(p int) Key { return m.partitionKey(p, kindReceiptsSince, 0) }

func (m *Machine) savedSpansKey(p int) Key { return m.partitionKey(p, kindSavedSpans, 0) }

func (m *Machine) exportedKey(p int) Key { return m.partitionKey(p, kindExported, 0) }

func (m *Machine) ticketKey(p int, slot uint64) Key { return m.partitionKey(p, kindTicket, slot) }

func slotOfTicket(key Key) uint64 { return key.Tag }

// lostTicketsKey returns the key of the entry that says up to when a partition may lack tickets.
// It is the droppedKey of their subject.
func (m *Machine) lostTicketsKey(p int) Key { return droppedKey(m.partitionSubject(p).Lo) }

// descriptionsKey takes a Scope.Policy. A partition has one such entry for all keys of the policy, so
// descriptions cost no memory per key.
func (m *Machine) descriptionsKey(p int, policy uint64) Key {
	return m.partitionKey(p, kindDescriptions, policy)
}

// describedPolicy returns the Scope.Policy of a descriptionsKey.
func describedPolicy(key Key) uint64 { return key.Tag }

// The tags of the two entries of kindOrigin.
const (
	tagOrigin  = 0
	tagAddends = 1
)

func (m *Machine) originKey(p int) Key { return m.partitionKey(p, kindOrigin, tagOrigin) }

func isOriginKey(key Key) bool { return kindOf(key) == kindOrigin && key.Tag == tagOrigin }

// addendsKey returns the key of the addends of the book that has the given origin key.
func addendsKey(originKey Key) Key { return newKey(kindOrigin, originKey.Subject, tagAddends) }
