package share

import (
	"encoding/binary"
	"time"

	"github.com/murmurate/murmurate/internal/base/codec"
	"github.com/murmurate/murmurate/internal/durable"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/transport"
)

// A record's key starts with its kind. IDs and hashes have 64 bits, little-endian. Other numbers are
// signed varints. Records of unknown kinds are ignored, so a later format needs a new kind.
const (
	// kindCall maps a big-endian serial to an entry; see entry.encode.
	kindCall = 'q'
	// kindCount maps a subject, tag and algorithm to units, the period's end and when they were heard.
	kindCount = 'k'
)

// The flags of an entry.
const (
	flagPartial = 1 << iota
	flagDelivered
	flagConserve
	flagStamp
	flagRecorded
)

// The flags of a charge.
const (
	flagCooldownOnly = 1 << iota
	flagLowPriority
)

func flagIf(set bool, flag byte) byte {
	if set {
		return flag
	}
	return 0
}

func appendWords(b []byte, words ...uint64) []byte {
	for _, w := range words {
		b = binary.LittleEndian.AppendUint64(b, w)
	}
	return b
}

func appendVarints(b []byte, numbers ...int64) []byte {
	for _, n := range numbers {
		b = binary.AppendVarint(b, n)
	}
	return b
}

func readPair(r *codec.Reader) (pair struct{ Hi, Lo uint64 }) {
	pair.Hi = r.Uint64()
	pair.Lo = r.Uint64()
	return pair
}

func countKey(id limiter.CounterID) string {
	return string(appendWords([]byte{kindCount}, id.Subject.Hi, id.Subject.Lo, id.Tag, uint64(id.Algorithm)))
}

func readCounterID(r *codec.Reader) limiter.CounterID {
	return limiter.CounterID{Subject: readPair(r), Tag: r.Uint64(), Algorithm: limiter.Algorithm(r.Uint64())}
}

func (e *entry) key() string {
	return string(binary.BigEndian.AppendUint64([]byte{kindCall}, e.serial))
}

func (e *entry) encode() []byte {
	c := &e.call
	flags := flagIf(e.partial, flagPartial) | flagIf(e.delivered, flagDelivered) | flagIf(c.Conserve, flagConserve)
	if c.Stamp != nil {
		flags |= flagStamp | flagIf(c.Stamp.Recorded, flagRecorded)
	}
	b := append(make([]byte, 0, 256), byte(c.Op), flags)
	b = appendWords(b, c.Subject.Hi, c.Subject.Lo, c.ID.Hi, c.ID.Lo, c.Receipt.Hi, c.Receipt.Lo)
	b = appendWords(b, c.Lease.Hi, c.Lease.Lo, c.Hold.Hi, c.Hold.Lo)
	b = appendVarints(b, c.Charged, e.at)
	if c.Stamp != nil {
		b = appendStamp(b, c.Stamp)
	}
	b = append(b, byte(len(c.Charges)))
	for i, charge := range c.Charges {
		b = append(b, flagIf(charge.CooldownOnly, flagCooldownOnly)|flagIf(charge.LowPriority, flagLowPriority), byte(charge.Origin))
		b = appendWords(b, charge.Tag)
		b = appendVarints(b, charge.Cost, int64(charge.Cooldown), e.usage[i].units, e.usage[i].end)
		b, _ = transport.AppendLimit(b, charge.Limit) // checkLimits has accepted it
	}
	return b
}

func (m *Machine) readEntry(r *codec.Reader, limits *transport.LimitReader) *entry {
	op := limiter.Op(r.Uint8())
	flags := r.Uint8()
	e := &entry{partial: flags&flagPartial != 0, delivered: flags&flagDelivered != 0}
	e.call = limiter.Call{
		Op: op, Conserve: flags&flagConserve != 0,
		Subject: readPair(r), ID: readPair(r), Receipt: readPair(r), Lease: readPair(r), Hold: readPair(r), Charged: r.Varint(),
	}
	e.at = r.Varint()
	if flags&flagStamp != 0 {
		e.call.Stamp = readStamp(r)
		e.call.Stamp.Recorded = flags&flagRecorded != 0
	}
	for range r.Uint8() {
		flags := r.Uint8()
		charge := limiter.Charge{
			CooldownOnly: flags&flagCooldownOnly != 0, LowPriority: flags&flagLowPriority != 0,
			Origin: limiter.Origin(r.Uint8()), Tag: r.Uint64(), Cost: r.Varint(), Cooldown: time.Duration(r.Varint()),
		}
		e.usage = append(e.usage, usage{units: r.Varint(), end: r.Varint()})
		charge.Limit = m.readLimit(r, limits)
		e.call.Charges = append(e.call.Charges, charge)
	}
	return e
}

func appendStamp(b []byte, s *durable.Stamp) []byte {
	b = appendWords(b, s.Ticket.Slot, s.Ticket.Number, s.Scope.Policy, s.Scope.Generation)
	b = appendVarints(b, s.CheckedAt, int64(len(s.Label)))
	b = append(b, s.Label...)
	b = append(b, byte(len(s.Estimates)))
	return appendVarints(b, s.Estimates...)
}

func readStamp(r *codec.Reader) *durable.Stamp {
	s := &durable.Stamp{
		Ticket:    durable.Ticket{Slot: r.Uint64(), Number: r.Uint64()},
		Scope:     durable.Scope{Policy: r.Uint64(), Generation: r.Uint64()},
		CheckedAt: r.Varint(),
	}
	s.Label = string(r.Take(uint64(r.Varint())))
	for range r.Uint8() {
		s.Estimates = append(s.Estimates, r.Varint())
	}
	return s
}

func (m *Machine) readLimit(r *codec.Reader, limits *transport.LimitReader) *limiter.Limit {
	var limit limiter.Limit
	rest, ok := limits.Read(r.Rest, &limit)
	r.Rest = rest
	if !ok {
		r.Fail()
	}
	return m.intern(limit)
}
