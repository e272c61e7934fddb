package limiter

import (
	"errors"
	"fmt"
	"time"
)

// ErrFull is returned when a table has no room for a counter, concurrency slot, hold or
// receipt that a call needs. Nothing was charged, held or settled.
// Existing counters keep working.
var ErrFull = errors.New("limiter: the table is full of live counters; raise limiter.max_keys (MaxKeys in Go), or wait until some expire")

// ErrElsewhere is returned when the subject's partition is closed in this table. Nothing
// was charged.
var ErrElsewhere = errors.New("limiter: the subject's partition is closed; ask the table that has its counters")

// ErrOpen is returned by [Table.Update] when the partition is open and so cannot be a
// replica. Nothing was changed.
var ErrOpen = errors.New("limiter: the partition is open, and is not a copy of another table's")

// ErrState is returned when an encoded state is malformed, has an unknown version or
// belongs to another partition. Nothing was changed.
var ErrState = errors.New("limiter: not a state of this partition, or of a newer version")

// CallError describes an invalid [Call]. Nothing was charged.
type CallError struct {
	// Field is the path of the invalid field, such as "charges[1].cost".
	Field string
	// Detail says what is wrong and what would be right.
	Detail string
}

// Error returns the field and the detail as one message.
func (e *CallError) Error() string { return "limiter: " + e.Field + ": " + e.Detail }

// validate returns a CallError if c is malformed, or if results, the length of the caller's
// result slice, differs from the number of charges. It does not validate the limits; see
// [Limit.Validate].
func (c *Call) validate(results int) error {
	switch {
	case c.Op == Update && len(c.Counter) > 0:
		return c.validateUpdate(results)
	case c.Op == Execute && c.Program != nil && results == 1:
		return nil
	case (c.Op > Pause && !c.isAdjustment()) || c.Op == Update:
		// Update, Execute and Adjust need fields that only this module can fill. Without those they
		// count as unknown, and the message does not offer them.
		return callErrorf("op", "must be take, peek, reset, hold, confirm, cancel, acquire, renew, release, occupy, settle, refund or pause, got %d", c.Op)
	case c.Op.OfLease() && c.Lease == LeaseID{}:
		return callErrorf("lease", "acquiring, renewing and releasing need the lease's id, 128 random bits")
	case c.Op.OfLease() && c.Op != Release && c.TTL <= 0:
		return callErrorf("ttl", "must be more than 0, got %v", c.TTL)
	case c.NeedsNumber() && c.Number.IsZero():
		return callErrorf("number", "a reconciled call needs its batch number, so that it is applied only once")
	case c.Op.OfHold() && !c.NeedsNumber() && c.Hold == HoldID{}:
		return callErrorf("hold", "holding, confirming and cancelling need the hold's id, 128 random bits")
	case c.Op == Hold && (c.Lapse <= 0 || c.Lapse > MaxLapse):
		return callErrorf("lapse", "must be more than 0 and at most %v, got %v", MaxLapse, c.Lapse)
	case c.Op == Pause && (c.TTL <= 0 || c.TTL > MaxPause):
		return callErrorf("ttl", "a pause must be more than 0 and at most %v, got %v", MaxPause, c.TTL)
	case c.Op == Settle && c.Receipt == ReceiptID{}:
		return callErrorf("receipt", "settling needs the id of the charge")
	case c.Op == Settle && c.Charged < 0:
		return callErrorf("charged", "must not be negative, got %d", c.Charged)
	case len(c.Charges) == 0:
		return callErrorf("charges", "a call needs at least one")
	case len(c.Charges) > MaxCharges:
		return callErrorf("charges", "at most %d, got %d", MaxCharges, len(c.Charges))
	case results != len(c.Charges):
		return callErrorf("results", "must be as long as charges, %d, got %d", len(c.Charges), results)
	}

	const maxDays = MaxCooldown / (24 * time.Hour)
	for i := range c.Charges {
		charge := &c.Charges[i]
		switch {
		case charge.Limit == nil:
			return chargeError(i, "limit", "must not be nil")
		case !charge.Limit.Algorithm.known():
			return chargeError(i, "limit", errAlgorithm.Error())
		case charge.Cost < 0:
			return chargeError(i, "cost", fmt.Sprintf("must not be negative, got %d", charge.Cost))
		case charge.Origin > OriginEnvoy || charge.Origin != c.origin():
			return chargeError(i, "origin", "must be a known origin, and the same in all charges")
		case charge.Cooldown < 0 || charge.Cooldown > MaxCooldown:
			return chargeError(i, "cooldown", fmt.Sprintf("must be 0 to %d days, got %v", maxDays, charge.Cooldown))
		case charge.CooldownOnly && (charge.Cooldown == 0 || charge.Cost != 0):
			return chargeError(i, "cooldown_only", "needs a cooldown, and a cost of 0")
		case charge.Escalation != nil && (charge.Cooldown == 0 || !charge.Escalation.valid()):
			const format = "needs a cooldown and at most %d more; each, and the time to forget them, must be more than 0 and at most %d days"
			return chargeError(i, "escalation", fmt.Sprintf(format, MaxEscalations, maxDays))
		case c.Op == Settle && charge.Limit.Algorithm == Concurrency:
			return chargeError(i, "limit", "a concurrency limit has slots, which are released, and no units to settle")
		case (c.Op == Renew || c.Op == Release) && !charge.occupies():
			return chargeError(i, "limit", "only the slot of a concurrency limit can be renewed or released, at a cost of 1")
		}

		for j := range i {
			// Two charges to one counter could each fit and together exceed the limit.
			other := &c.Charges[j]
			if other.Tag == charge.Tag && other.Limit.Algorithm == charge.Limit.Algorithm {
				return chargeError(i, "tag", fmt.Sprintf("is the same counter as charges[%d]; give each limit of a subject its own name", j))
			}
		}
	}
	return nil
}

// callErrorf returns a CallError with a formatted detail.
func callErrorf(field, format string, args ...any) error {
	return &CallError{Field: field, Detail: fmt.Sprintf(format, args...)}
}

// chargeError returns a CallError for a field of the i-th charge.
func chargeError(i int, field, detail string) error {
	return &CallError{Field: fmt.Sprintf("charges[%d].%s", i, field), Detail: detail}
}
