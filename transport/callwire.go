package transport

import (
	"encoding/binary"
	"fmt"
	"time"

	"github.com/murmurate/murmurate/internal/base/codec"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/limiter/keyspace"
)

// A frameCalls holds the sender's digest (uint64) and then one entry per call: its index
// (uvarint), the time left in microseconds (uvarint), the length of the call (uvarint) and the
// call. The length lets the server skip a call that it cannot decode.

// flagReceipt is set in the op byte of a call that has a receipt ID.
const flagReceipt = 0x40

// flagConserve is set in the op byte if limiter.Call.Conserve is set.
const flagConserve = 0x20

// flagID is set in the purpose byte if the call's ID follows it.
const flagID = 0x80

// flagLowPriority is set in the purpose byte if the ID is followed by a uvarint that has a bit for
// each charge's LowPriority.
const flagLowPriority = 0x10

// flagUnpooled is set in the purpose byte if limiter.Call.Unpooled is set.
const flagUnpooled = 0x08

// These bits of the purpose byte hold the call's origin. For an Update, 0 means Redis.
const (
	originShift = 5
	originBits  = 3 << originShift
)

// groupBytes is the size of the group that all charges of a call share. If it is known, it is the
// call's last field. The purpose byte has no bit left to announce it, so the call's length does.
const groupBytes = 4

// encodeCall appends call to buf.
func encodeCall(buf []byte, call *limiter.Call) ([]byte, error) {
	b, err := appendCall(buf[len(buf):], call) // a slice of its own, because flags are set in b[0]
	if err != nil {
		return buf, err
	}
	b = appendCooldowns(b, call)
	b = appendLoan(b, &call.Loan)
	if call.Conserve {
		b[0] |= flagConserve
	}
	purpose := byte(call.Purpose)
	if origin := call.Charges[0].Origin; call.Op != limiter.Update || origin != limiter.OriginRedis {
		purpose |= byte(origin) << originShift & originBits
	}
	if call.Unpooled {
		purpose |= flagUnpooled
	}
	if hasTrailer(call) {
		purpose |= flagTrailer
	}
	var lowPriority uint64
	for i := range call.Charges {
		if call.Charges[i].LowPriority {
			lowPriority |= 1 << i
			purpose |= flagLowPriority
		}
	}
	group := call.Charges[0].Group
	hasGroup := group != 0
	if call.ID != (limiter.CallID{}) {
		b = append(b, purpose|flagID)
		b = binary.LittleEndian.AppendUint64(b, call.ID.Hi)
		b = binary.LittleEndian.AppendUint64(b, call.ID.Lo)
	} else if purpose != 0 || hasGroup {
		b = append(b, purpose)
	}
	if lowPriority != 0 {
		b = binary.AppendUvarint(b, lowPriority)
	}
	if purpose&flagTrailer != 0 {
		b, err = appendTrailer(b, call)
		if err != nil {
			return buf, err
		}
	}
	if call.Op == limiter.Adjust {
		b, err = appendAdjustment(b, call)
		if err != nil {
			return buf, err
		}
	}
	if hasGroup {
		b = binary.LittleEndian.AppendUint32(b, group)
	}
	return append(buf, b...), nil // b is already in place if buf had room
}

// hasReceipt reports whether the encoded call has a receipt ID. A Settle always has one, even if
// it is zero.
func hasReceipt(call *limiter.Call) bool {
	return call.Op == limiter.Settle || call.Receipt != limiter.ReceiptID{}
}

// sharedField is the two words that follow the subject of a Hold, Confirm, Occupy, Cancel or Refund. They
// have the call's TentativeID, its Number or its Hold. Only the end of the call tells which.
type sharedField = struct{ Hi, Lo uint64 }

func packSharedField(call *limiter.Call) sharedField {
	switch {
	case call.Tentative:
		return call.TentativeID
	case call.NeedsNumber():
		return call.Number.Pack()
	default:
		return call.Hold
	}
}

// unpackSharedField reverses packSharedField, once the rest of call is decoded.
func unpackSharedField(call *limiter.Call, shared sharedField) {
	switch {
	case call.Tentative:
		// The trailer has the TentativeID too.
	case call.NeedsNumber():
		call.Number = limiter.UnpackBatchNumber(shared)
	default:
		call.Hold = shared
	}
}

// appendCall appends the fields of a call that precede its optional end.
func appendCall(b []byte, call *limiter.Call) ([]byte, error) {
	if n := len(call.Charges); n == 0 || n > limiter.MaxCharges {
		return b, fmt.Errorf("transport: a call has 1 to %d limits, not %d", limiter.MaxCharges, n)
	}
	op := byte(call.Op)
	if hasReceipt(call) {
		op |= flagReceipt
	}
	b = append(b, op)
	b = binary.LittleEndian.AppendUint64(b, call.Subject.Hi)
	b = binary.LittleEndian.AppendUint64(b, call.Subject.Lo)
	if call.Op == limiter.Update {
		return appendUpdate(b, call), nil
	}
	if call.Op == limiter.Execute {
		return appendProgram(b, call.Program)
	}
	if call.Op.OfHold() || call.Op == limiter.Refund {
		shared := packSharedField(call)
		b = binary.LittleEndian.AppendUint64(b, shared.Hi)
		b = binary.LittleEndian.AppendUint64(b, shared.Lo)
	}
	if call.Op.OfLease() || call.Op == limiter.Refund {
		b = binary.LittleEndian.AppendUint64(b, call.Lease.Hi)
		b = binary.LittleEndian.AppendUint64(b, call.Lease.Lo)
		b = binary.AppendUvarint(b, uint64(call.TTL))
	}
	if call.Op == limiter.Pause {
		b = binary.AppendUvarint(b, uint64(call.TTL))
	}
	if call.Op == limiter.Hold {
		b = binary.AppendUvarint(b, uint64(call.Lapse))
	}
	if hasReceipt(call) {
		b = binary.LittleEndian.AppendUint64(b, call.Receipt.Hi)
		b = binary.LittleEndian.AppendUint64(b, call.Receipt.Lo)
	}
	if call.Op == limiter.Settle {
		b = binary.AppendUvarint(b, uint64(call.Charged))
	}
	b = append(b, byte(len(call.Charges)))
	for i := range call.Charges {
		c := &call.Charges[i]
		b = binary.LittleEndian.AppendUint64(b, c.Tag)
		b = binary.AppendUvarint(b, uint64(c.Cost))
		var err error
		b, err = limiter.AppendLimit(b, c.Limit)
		if err != nil {
			return b, err
		}
	}
	return b, nil
}

// callBuffer holds one decoded call. It is reused for the next.
type callBuffer struct {
	call    limiter.Call
	charges [limiter.MaxCharges]limiter.Charge
	limits  [limiter.MaxCharges]limiter.Limit
	ops     []keyspace.CounterOp
	// stamp and estimates are the memory of call.Stamp.
	stamp     limiter.Stamp
	estimates [limiter.MaxCharges]int64
	// escalations keep the capacity of their lists between calls.
	escalations [limiter.MaxCharges]limiter.Escalation
	// program is nil before the first Execute, and once a deferred call has taken it.
	program *keyspace.Program
}

// decode parses body into s.call and reports whether it is valid. The next decode overwrites the
// call.
func (s *callBuffer) decode(body []byte, limits *limiter.LimitReader) bool {
	d := codec.Reader{Rest: body}
	op := d.Uint8()
	s.call.Op = limiter.Op(op &^ (flagReceipt | flagCooldowns | flagConserve | flagLoan))
	s.call.Conserve = op&flagConserve != 0

	// Only the optional end of the call sets these.
	s.call.Unpooled = false
	s.call.Recheck = false
	s.call.Reserve = false
	s.call.Tentative = false
	s.call.TentativeID = limiter.TentativeID{}
	s.call.FinalUpTo = limiter.TentativeID{}
	s.call.Stamp = nil

	s.call.Subject = limiter.Subject{Hi: d.Uint64(), Lo: d.Uint64()}
	if op == byte(limiter.Update) {
		return s.decodeUpdate(&d, s.call.Subject)
	}
	if op == byte(limiter.Execute) {
		return s.decodeProgram(&d, s.call.Subject)
	}
	s.call.Hold = limiter.HoldID{}
	s.call.Number = limiter.BatchNumber{}
	s.call.Lapse = 0
	s.call.Counter = nil
	s.call.Program = nil
	s.call.Receipt = limiter.ReceiptID{}
	s.call.Charged = 0
	var shared sharedField
	if s.call.Op.OfHold() || s.call.Op == limiter.Refund {
		shared = sharedField{Hi: d.Uint64(), Lo: d.Uint64()}
	}
	s.call.Lease = limiter.LeaseID{}
	s.call.TTL = 0
	if s.call.Op.OfLease() || s.call.Op == limiter.Refund {
		s.call.Lease = limiter.LeaseID{Hi: d.Uint64(), Lo: d.Uint64()}
		s.call.TTL = time.Duration(min(d.Uvarint(), uint64(limiter.MaxTTL)))
	}
	if s.call.Op == limiter.Pause {
		s.call.TTL = time.Duration(min(d.Uvarint(), uint64(limiter.MaxPause)))
	}
	if s.call.Op == limiter.Hold {
		s.call.Lapse = time.Duration(min(d.Uvarint(), uint64(limiter.MaxLapse)))
	}
	if op&flagReceipt != 0 {
		s.call.Receipt = limiter.ReceiptID{Hi: d.Uint64(), Lo: d.Uint64()}
	}
	if s.call.Op == limiter.Settle {
		s.call.Charged = int64(d.Uvarint())
	}
	n := int(d.Uint8())
	if s.call.Op == limiter.Execute || s.call.Op == limiter.Update || s.call.Charged < 0 || n == 0 || n > limiter.MaxCharges {
		return false
	}
	s.call.Charges = s.charges[:n]
	for i := range s.call.Charges {
		c := &s.call.Charges[i]
		*c = limiter.Charge{Tag: d.Uint64(), Cost: int64(d.Uvarint()), Limit: &s.limits[i]}
		if !limits.Decode(&d, c.Limit) || c.Cost < 0 {
			return false
		}
	}
	s.call.Patient = false
	if op&flagCooldowns != 0 && !s.decodeCooldowns(&d) {
		return false
	}
	s.call.Loan = limiter.Loan{}
	if op&flagLoan != 0 && !decodeLoan(&d, &s.call.Loan) {
		return false
	}
	if !s.decodePurpose(&d) {
		return false
	}
	unpackSharedField(&s.call, shared)
	return true
}

// decodePurpose reads the optional end of a call: its purpose, origin, ID, priorities, trailer and group. It
// reports whether they are valid and nothing follows them.
func (s *callBuffer) decodePurpose(d *codec.Reader) bool {
	call := &s.call
	call.Purpose = limiter.ForCheck
	call.ID = limiter.CallID{}
	if len(d.Rest) == 0 {
		return d.Done() && call.Op != limiter.Adjust
	}
	purpose := d.Uint8()
	if origin := limiter.Origin(purpose & originBits >> originShift); origin != limiter.OriginPolicy {
		if call.Op == limiter.Update { // the charges of an Update are shared and must not be modified
			call.Charges = limiter.NewUpdate(origin, call.Subject, call.Counter).Charges
		}
		for i := 0; call.Op != limiter.Update && i < len(call.Charges); i++ {
			call.Charges[i].Origin = origin
		}
	}
	call.Unpooled = purpose&flagUnpooled != 0
	call.Purpose = limiter.Purpose(purpose &^ (flagID | originBits | flagLowPriority | flagUnpooled | flagTrailer))
	if purpose&flagID != 0 {
		call.ID = (limiter.CallID{Hi: d.Uint64(), Lo: d.Uint64()})
		if call.ID == (limiter.CallID{}) {
			return false
		}
	}
	if purpose&flagLowPriority != 0 && call.Op != limiter.Update {
		bits := d.Uvarint()
		for i := range call.Charges {
			call.Charges[i].LowPriority = bits>>i&1 != 0
		}
	}
	if purpose&flagTrailer != 0 && !s.decodeTrailer(d) {
		return false
	}
	if call.Op == limiter.Adjust && !decodeAdjustment(d, call) {
		return false
	}
	var group uint32
	if len(d.Rest) == groupBytes {
		group = binary.LittleEndian.Uint32(d.Take(groupBytes))
		s.setGroup(group)
	}
	needed := purpose != 0 || group != 0
	return needed && call.Purpose <= limiter.ForReconcile && d.Done()
}

// setGroup puts all charges of s.call into a group.
func (s *callBuffer) setGroup(group uint32) {
	if s.call.Op == limiter.Update || s.call.Op == limiter.Execute { // their charges are shared
		limiter.SetCounterGroup(&s.call, group, s.charges[:0])
		return
	}
	for i := range s.call.Charges {
		s.call.Charges[i].Group = group
	}
}

// appendEntry appends one call to a frameCalls. left must be at least a microsecond.
func appendEntry(b []byte, index uint32, left time.Duration, call []byte) []byte {
	b = binary.AppendUvarint(b, uint64(index))
	b = binary.AppendUvarint(b, uint64(left/time.Microsecond))
	b = binary.AppendUvarint(b, uint64(len(call)))
	return append(b, call...)
}

// entry is one call of a frameCalls, not yet decoded.
type entry struct {
	index uint64
	left  time.Duration
	call  []byte
}

// maxLeft caps a call's remaining time, so that sums with it cannot overflow.
const maxLeft = 24 * time.Hour

// nextEntry reads the next entry of a frameCalls. d.Rest must not be empty.
func nextEntry(d *codec.Reader) (entry, error) {
	e := entry{index: d.Uvarint()}
	e.left = time.Duration(min(d.Uvarint(), uint64(maxLeft/time.Microsecond))) * time.Microsecond
	e.call = d.Take(d.Uvarint())
	if d.Bad {
		return entry{}, errMalformed
	}
	return e, nil
}
