package transport

import (
	"encoding/binary"
	"time"

	"github.com/murmurate/murmurate/internal/base/codec"
	"github.com/murmurate/murmurate/limiter"
)

// flagCooldowns is set in the op byte if cooldowns follow the charges: the call's flags (uint8),
// and for each charge a uvarint with the duration in ns above extendBit. A call without
// cooldowns is encoded as in protocol version 2.
const flagCooldowns = 0x80

// flagPatient is the only call flag. See limiter.Call.Patient.
const flagPatient = 1

// extendBit is the lowest bit of an encoded cooldown. See limiter.Charge.Extend.
const extendBit = 1

// appendCooldowns appends the call's cooldowns, if it has any, to body, the result of
// appendCall. An older peer gets the call without them, and still enforces the limits.
func appendCooldowns(body []byte, call *limiter.Call) []byte {
	if !call.HasCooldowns() {
		return body
	}
	body[0] |= flagCooldowns
	var flags byte
	if call.Patient {
		flags = flagPatient
	}
	body = append(body, flags)
	for i := range call.Charges {
		c := &call.Charges[i]
		written := uint64(c.Cooldown) << 1
		if c.Extend && c.Cooldown > 0 {
			written |= extendBit
		}
		body = binary.AppendUvarint(body, written)
	}
	return body
}

// decodeCooldowns reads the cooldowns of call and reports whether they are valid.
func decodeCooldowns(d *codec.Reader, call *limiter.Call) bool {
	flags := d.Uint8()
	call.Patient = flags == flagPatient
	for i := range call.Charges {
		c := &call.Charges[i]
		written := d.Uvarint()
		if written>>1 > uint64(limiter.MaxCooldown) || written == extendBit {
			return false
		}
		c.Cooldown, c.Extend = time.Duration(written>>1), written&extendBit != 0
	}
	return flags <= flagPatient && call.HasCooldowns()
}
