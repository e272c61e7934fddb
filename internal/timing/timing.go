package timing

import "time"

// Tick is the time between the heartbeats of a small cluster, and between an owner's flushes. It does not
// divide the 100 ms of a CPU quota's period. Otherwise every heartbeat would find a throttled node at the
// same point of that period, and could miss its pauses for good.
const Tick = 48 * time.Millisecond

// A call in progress.
const (
	// Deadline is how long a call waits for an owner, standby or disk that may have failed, if no deadline
	// is set. It leaves a throttled node time to answer before its clients give up after a second.
	Deadline = 800 * time.Millisecond
	// BusyDeadline replaces Deadline while this node or an owner is busy.
	BusyDeadline = 2 * time.Second
	// Overtime is how much longer a check waits for an owner that is only slow. It is enough for busy
	// nodes to agree on a longer ownership lease.
	Overtime = 6 * time.Second
	// DurableOvertime replaces Overtime for a check with a durable limit.
	DurableOvertime = 2 * time.Second
	// LeaseWait is how long a check waits at its owner for the ownership lease. After that the
	// sender gets it back, because it may have learned of another owner.
	LeaseWait = Deadline / 8
	// ReplicaWait is the time for reading a replica when the owner has not answered.
	ReplicaWait = Deadline / 8
	// IntentGrace is how long after a request's deadline the owners still leave it to its node.
	IntentGrace = 2 * time.Second
	// InFlight is how long a call can be under way, beyond a configured deadline, before it is stored
	// or pending.
	InFlight = 5 * time.Second
)

// A busy process.
const (
	// MaxDelay caps the scheduling delay that timeouts allow for, and so the time to notice a failure.
	MaxDelay = 4800 * time.Millisecond
	// waitsPerExchange is how many delays a message and its answer may take. Each can wait for a
	// processor at both ends, and each wait can be twice as long as the delay, which is rounded down.
	waitsPerExchange = 8
	// MaxSlack is the most that Slack returns.
	MaxSlack = waitsPerExchange * MaxDelay
)

// Slack returns how much longer than usual a peer may be silent, given the scheduling delays at both ends.
func Slack(own, peer time.Duration) time.Duration {
	return waitsPerExchange * min(max(own, peer), MaxDelay)
}

// Clocks.
const (
	// MaxSkew is the difference between clocks, beyond the error of measuring it, that is neither
	// corrected nor reported.
	MaxSkew = time.Second
	// ClockMargin exceeds the difference between the clocks of two members.
	ClockMargin = 5 * time.Second
)

// An outage.
const (
	// DialTimeout is how long a node waits for a connection to a peer.
	DialTimeout = time.Second
	// MaxDialBackoff is the longest pause between two dials. Jitter adds up to a quarter.
	MaxDialBackoff = time.Second
	// Redial is how long after a network has healed the last node may dial its peers.
	Redial = DialTimeout + MaxDialBackoff*5/4
	// MaxShareRetry caps the RetryAfter of a share's denial. The owner or its standby may be back
	// long before the share has room again.
	MaxShareRetry = time.Minute
	// EvictAfter is the default of cluster.evict_after.
	EvictAfter = 5 * time.Minute
)

// Repeated calls.
const (
	// RepeatWindow is how far apart two checks with one ID may be made, for the later to be a repeat.
	// It does not matter when they reach the owner.
	RepeatWindow = 10 * time.Minute
	// ReceiptLife is how long after its check a receipt can be settled.
	ReceiptLife = time.Hour
	// RememberReceipt is how long an owner remembers a receipt. It allows for other nodes' clocks.
	RememberReceipt = ReceiptLife + time.Minute
	// Resend is how long a call may be sent again, voided or completed.
	Resend = 24 * time.Hour
	// RememberCall is how long an owner recognizes such a call. It allows for the sender's clock.
	RememberCall = Resend + time.Hour
	// ShareLife is how long a node may keep a durable share's usage before it sends that, or sends
	// it again.
	ShareLife = 35 * 24 * time.Hour
)

// Each line fails to compile if its difference is negative.
const (
	// An owner whose clock is ahead must not complete a request that its node is still deciding.
	_ = uint64(IntentGrace - MaxSkew)
	// A period must not be listed as final while an owner may still complete a request in it.
	_ = uint64(InFlight - (BusyDeadline + IntentGrace + MaxSkew))
	_ = uint64(InFlight - (BusyDeadline + DurableOvertime + MaxSkew))
	// Two members can be off in opposite directions.
	_ = uint64(ClockMargin - 2*MaxSkew)
	// An owner that forgot a call while it can still arrive would apply it twice.
	_ = uint64(RememberReceipt - (ReceiptLife + ClockMargin))
	_ = uint64(RememberCall - (Resend + ClockMargin))
	_ = uint64(ShareLife - RememberCall)
	// A repeat of a check gets the first attempt's receipt, which must still be valid.
	_ = uint64(ReceiptLife - RepeatWindow)
	// The usage of an outage must still be sent when another owner has replaced the lost one.
	_ = uint64(Resend - EvictAfter)
)

// The pace of callers that wait for a token bucket.
const (
	// FastTurn is the longest time between two calls at which waiting callers reserve their tokens.
	FastTurn = 10 * time.Millisecond
	// MaxReservation is how far ahead a token can be reserved. It bounds the tokens that canceled callers
	// waste, and how long after a pause or a reset the earlier reservations are still used.
	MaxReservation = 5 * time.Millisecond
)
