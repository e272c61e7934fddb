package limiter

// DurableCounter is the state of a durable counter. The zero value is an unused counter.
type DurableCounter struct {
	// Used is the usage in the period that ends at End, in Unix ns.
	Used, End int64
	// Reports records the thresholds that the period has crossed, in the table's encoding.
	Reports int64
	// Group is the counter's Charge.Group. It is set only for Table.Pin, which has no charge.
	Group uint32
}

// Attempt is what the ledger knows about earlier attempts of a check.
type Attempt uint8

const (
	// AnonymousAttempt means that the check has neither an ID nor a ticket.
	AnonymousAttempt Attempt = iota
	// FirstAttempt means that no earlier attempt counts.
	FirstAttempt
	// RepeatedAttempt means that an earlier attempt has charged the durable limits.
	RepeatedAttempt
)

// DurableChange is one limit's part of a call, as the ledger passes it to the table.
type DurableChange struct {
	// Counter is the state before the call. The table replaces it with the state after the call.
	DurableCounter
	// Units is what a settlement or a refund adds to the counter; it may be negative. For a check,
	// the table sets it to what it has charged.
	Units int64
	// HasRoom says that the table must not refuse the counter for lack of room.
	HasRoom bool
}
