package limiter

// This file holds the types that a call with a durable limit carries from the node that
// receives it to the ledger of its owner, and from there to the counter table.

// Stamp is what the receiving node adds to a durable call. Calls that release 0.3 has stored
// have none.
type Stamp struct {
	// Ticket identifies the call and the node's own retries of it.
	Ticket Ticket
	// CheckedAt is when the check was made, in Unix ns of the cluster's clock. A settlement, a
	// reconciled call and a void carry the time of their check. 0 means now.
	CheckedAt int64
	// Scope says which policy the counters belong to. It may be zero.
	Scope CounterScope
	Listing
	// Tier is the tier of a check, or [NoTier]. It is empty if the policy has no tiers, and if the tier is not known:
	// a settlement, a call that was read from a disk and a call of release 0.7 have none.
	Tier string
	// ShortRaises is read-only. Like Tier, it is empty in a call that was read from a disk or is from release 0.7.
	ShortRaises []ShortRaise
	// Label describes the policy and the key for threshold events. The ledger does not interpret it.
	Label string

	// Recorded is set in a settlement if its check took the receipt's ID to an owner. In a peek, it
	// asks the owner to record the receipt.
	Recorded bool
	// Estimates is set in a settlement if a share admitted its check, which the owner may not have
	// yet. It holds what the check charged to each limit.
	Estimates []int64

	// Intent is set if the call's request has other durable calls.
	Intent Intent
	// Probe is set in a Refund that only asks whether the check with its ticket is charged.
	Probe bool
	// Adjustment is set in an Adjust, and in no other call.
	Adjustment *Adjustment

	// The other fields stay on the receiving node.

	// FailsClosed is set in a check that only its owner can admit.
	FailsClosed bool
	// InDoubt is set by the router in a call with an intent, if an attempt has failed but may have been applied.
	InDoubt bool
}

// NoTier is the Stamp.Tier of a check that has none of its policy's tiers. It is no valid name.
const NoTier = "-"

// Intent lets the owners complete a request whose node has died between its calls; see package intent.
type Intent struct {
	// DueAt is when they stop waiting for that node, in Unix ns.
	DueAt int64
	// Calls is the encoded request. It is empty if another owner has stored it already.
	Calls string
}

// MaxIntentBytes bounds Intent.Calls. A policy usually takes 100 to 300 bytes.
const MaxIntentBytes = 256 << 10

// Ticket lets an owner apply a call once, however often a node sends it. The zero value is no ticket.
//
// A node has one slot for each call of a partition whose outcome it does not know yet, and reuses
// the slot with a higher number once it does. So the owner needs to remember only the latest
// call of each slot, as an NFSv4.1 server does.
type Ticket struct {
	// Slot is random, and is used for one partition only.
	Slot uint64
	// Number starts at 1.
	Number uint64
}

// CounterScope identifies the counters of one policy between two resets of the whole policy.
type CounterScope struct {
	// Policy is a hash of the policy's name.
	Policy uint64
	// Generation is the time of the policy's latest reset in Unix ms, and is 0 if there was none.
	Generation uint64
}

// Listing is what an owner needs to list a call's usage later.
type Listing struct {
	// Key is the key's text. It is empty unless the policy stores keys.
	Key string
	// Keep is the policy's keep_usage, in ns.
	Keep int64
	// Salt is what a reset of the whole policy has XORed into the Hi of the key's fingerprint.
	Salt uint64
}
