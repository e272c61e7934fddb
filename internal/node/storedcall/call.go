package storedcall

import (
	"encoding/binary"
	"time"

	"github.com/murmurate/murmurate/internal/base/codec"
	"github.com/murmurate/murmurate/limiter"
)

// The flags of a call.
const (
	flagConserve = 1 << iota
	flagStamp
	flagRecorded
	flagListing
)

// The flags of a charge.
const (
	flagCooldownOnly = 1 << iota
	flagLowPriority
)

// id is the underlying type of a subject and of all IDs.
type id = struct{ Hi, Lo uint64 }

// Append appends a Confirm, a Settle, a Refund or the Adjust of a transfer to b. It fails if a limit's time zone has no name.
func Append(b []byte, c *limiter.Call) (_ []byte, err error) {
	flags := codec.FlagIf(c.Conserve, flagConserve)
	if c.Stamp != nil {
		flags |= flagStamp | codec.FlagIf(c.Stamp.Recorded, flagRecorded)
		flags |= codec.FlagIf(c.Stamp.Listing != limiter.Listing{}, flagListing)
	}
	b = append(b, byte(c.Op), flags)
	for _, pair := range [...]id{c.Subject, c.ID, c.Receipt, c.Lease, c.Number.Pack()} {
		b = appendID(b, pair)
	}
	b = binary.AppendVarint(b, c.Charged)
	if c.Stamp != nil {
		b = appendStamp(b, c.Stamp)
	}
	if flags&flagListing != 0 {
		b = appendString(b, c.Stamp.Key)
		b = codec.AppendVarints(b, c.Stamp.Keep, int64(c.Stamp.Salt))
	}
	b = append(b, byte(len(c.Charges)))
	for _, charge := range c.Charges {
		flags := codec.FlagIf(charge.CooldownOnly, flagCooldownOnly) | codec.FlagIf(charge.LowPriority, flagLowPriority)
		b = append(b, flags, byte(charge.Origin))
		b = codec.AppendWords(b, charge.Tag)
		b = codec.AppendVarints(b, charge.Cost, int64(charge.Cooldown))
		b, err = limiter.AppendLimit(b, charge.Limit)
		if err != nil {
			return nil, err
		}
	}
	if c.Op == limiter.Adjust {
		b = codec.AppendVarints(b, c.Stamp.Adjustment.Units...)
		b = c.Stamp.Adjustment.Transfer.Append(b)
	}
	return b, nil
}

// Read decodes the result of [Append].
func Read(r *codec.Reader) limiter.Call {
	op := limiter.Op(r.Uint8())
	flags := r.Uint8()
	c := limiter.Call{
		Op: op, Conserve: flags&flagConserve != 0,
		Subject: readID(r), ID: readID(r), Receipt: readID(r), Lease: readID(r),
		Number: limiter.UnpackBatchNumber(readID(r)), Charged: r.Varint(),
	}
	var group uint32 // not stored, because the stamp names the policy
	if flags&flagStamp != 0 {
		c.Stamp = readStamp(r)
		group = limiter.GroupOfHash(c.Stamp.Scope.Policy)
		c.Stamp.Recorded = flags&flagRecorded != 0
		if flags&flagListing != 0 {
			c.Stamp.Listing = limiter.Listing{Key: readString(r), Keep: r.Varint(), Salt: uint64(r.Varint())}
		}
	}
	for range r.Uint8() {
		flags := r.Uint8()
		c.Charges = append(c.Charges, limiter.Charge{
			CooldownOnly: flags&flagCooldownOnly != 0, LowPriority: flags&flagLowPriority != 0,
			Origin: limiter.Origin(r.Uint8()), Tag: r.Uint64(), Cost: r.Varint(), Cooldown: time.Duration(r.Varint()),
			Limit: ReadLimit(r), Group: group,
		})
	}
	if op == limiter.Adjust && c.Stamp != nil {
		c.Stamp.Adjustment = readTransfer(r, len(c.Charges))
	}
	return c
}

func readTransfer(r *codec.Reader, charges int) *limiter.Adjustment {
	a := new(limiter.Adjustment)
	for range charges {
		a.Units = append(a.Units, r.Varint())
	}
	a.Transfer = limiter.ReadTransfer(r, charges)
	return a
}

// limits caches the time zones of all stored calls.
var limits limiter.LimitReader

// ReadLimit decodes the result of [limiter.AppendLimit].
func ReadLimit(r *codec.Reader) *limiter.Limit {
	limit := new(limiter.Limit)
	rest, ok := limits.Read(r.Rest, limit)
	r.Rest = rest
	if !ok {
		r.Fail()
	}
	return limit
}

// appendID takes only one byte for the zero ID, because most calls lack most IDs.
func appendID(b []byte, pair id) []byte {
	if pair == (id{}) {
		return append(b, 0)
	}
	return codec.AppendWords(append(b, 1), pair.Hi, pair.Lo)
}

func readID(r *codec.Reader) id {
	if r.Uint8() == 0 {
		return id{}
	}
	return id{Hi: r.Uint64(), Lo: r.Uint64()}
}

func appendStamp(b []byte, s *limiter.Stamp) []byte {
	b = codec.AppendWords(b, s.Ticket.Slot, s.Ticket.Number, s.Scope.Policy, s.Scope.Generation)
	b = binary.AppendVarint(b, s.CheckedAt)
	b = appendString(b, s.Label)
	b = binary.AppendVarint(b, s.Intent.DueAt)
	b = appendString(b, s.Intent.Calls)
	b = append(b, byte(len(s.Estimates)))
	return codec.AppendVarints(b, s.Estimates...)
}

func readStamp(r *codec.Reader) *limiter.Stamp {
	s := &limiter.Stamp{
		Ticket:    limiter.Ticket{Slot: r.Uint64(), Number: r.Uint64()},
		Scope:     limiter.CounterScope{Policy: r.Uint64(), Generation: r.Uint64()},
		CheckedAt: r.Varint(),
		Label:     readString(r),
		Intent:    limiter.Intent{DueAt: r.Varint(), Calls: readString(r)},
	}
	for range r.Uint8() {
		s.Estimates = append(s.Estimates, r.Varint())
	}
	return s
}

func appendString(b []byte, s string) []byte {
	b = binary.AppendVarint(b, int64(len(s)))
	return append(b, s...)
}

func readString(r *codec.Reader) string { return string(r.Take(uint64(r.Varint()))) }
