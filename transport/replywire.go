package transport

import (
	"encoding/binary"
	"math"
	"time"

	"github.com/murmurate/murmurate/internal/base/codec"
	"github.com/murmurate/murmurate/limiter"
)

// A frameReplies holds the sender's digest (uint64) and then, for each reply, the call's index
// (uvarint) and the code (uint8). CodeOK is followed by the number of results (uint8) and the
// results, and CodeElsewhere by the length (uint8) and bytes of the holder's ID.

func appendReply(b []byte, index uint64, v Verdict, results []limiter.Result) []byte {
	b = binary.AppendUvarint(b, index)
	b = append(b, byte(v.Code))
	switch v.Code {
	case CodeOK:
	case CodeElsewhere:
		return codec.AppendShort(b, v.Holder)
	default:
		return b
	}
	b = append(b, byte(len(results)))
	for i := range results {
		b = appendResult(b, &results[i])
	}
	return b
}

// reply is a decoded reply. It is reused for the next.
type reply struct {
	index   uint64
	code    Code
	holder  string
	results []limiter.Result
	space   [limiter.MaxCharges]limiter.Result
}

// next decodes the next reply into r. d.Rest must not be empty.
func (r *reply) next(d *codec.Reader) error {
	r.index = d.Uvarint()
	r.code = Code(d.Uint8())
	r.holder = ""
	r.results = nil
	switch r.code {
	case CodeElsewhere:
		r.holder = string(d.Short())
	case CodeOK:
		n := int(d.Uint8())
		if n > limiter.MaxCharges {
			return errMalformed
		}
		r.results = r.space[:n]
		for i := range r.results {
			decodeResult(d, &r.results[i])
		}
	default:
	}
	if d.Bad {
		return errMalformed
	}
	return nil
}

// The first byte of a result; 0 is a denial.
const (
	flagAllowed   = 1
	flagContended = 2 // a denial that only open holds cause
	flagCooling   = 3 // a denial that starts a cooldown or falls into one
	flagLent      = 4 // an admission with a loan, whose tokens (uvarint) follow the source
	flagRepeated  = 5 // the admission of a repeat, whose receipt offset (varint) follows the source
	flagReusedID  = 6 // the denial of a call whose ID belongs to a different call
)

// flagUsage is added to the first byte of a result if Crossed (uint8) and Excess (uvarint)
// come before the source.
const flagUsage = 0x80

// flagIrregular is added to it for Result.Irregular.
const flagIrregular = 0x40

func appendResult(b []byte, r *limiter.Result) []byte {
	var flags byte
	switch {
	case r.Repeated && r.Allowed:
		flags = flagRepeated
	case r.Repeated:
		flags = flagReusedID
	case r.Allowed && r.Lent > 0:
		flags = flagLent
	case r.Allowed:
		flags = flagAllowed
	case r.Contended:
		flags = flagContended
	case r.Cooling:
		flags = flagCooling
	}
	if r.Crossed == 0 && r.Excess == 0 {
		b = append(b, flags)
	} else {
		b = binary.AppendUvarint(append(b, flags|flagUsage|codec.FlagIf(r.Irregular, flagIrregular), r.Crossed), uint64(r.Excess))
	}
	b = append(b, byte(r.Source))
	if flags == flagLent {
		b = binary.AppendUvarint(b, uint64(r.Lent))
	}
	if flags == flagRepeated {
		b = binary.AppendVarint(b, int64(r.ReceiptOffset))
	}
	b = binary.AppendUvarint(b, uint64(r.Limit))
	b = binary.AppendUvarint(b, uint64(r.Remaining))
	b = binary.AppendVarint(b, int64(r.RetryAfter))
	b = binary.AppendVarint(b, int64(r.NextUnit))
	b = binary.AppendVarint(b, int64(r.ResetAfter))
	return binary.AppendVarint(b, int64(r.Delay))
}

func decodeResult(d *codec.Reader, r *limiter.Result) {
	flags := d.Uint8()
	r.Crossed = 0
	r.Excess = 0
	r.Irregular = false
	if flags&flagUsage != 0 {
		r.Irregular = flags&flagIrregular != 0
		flags &^= flagUsage | flagIrregular
		r.Crossed = d.Uint8()
		r.Excess = int64(d.Uvarint())
	}
	r.Allowed = flags == flagAllowed
	r.Contended = flags == flagContended
	r.Cooling = flags == flagCooling
	r.Source = limiter.Source(d.Uint8())
	r.Lent = 0
	if flags == flagLent {
		r.Allowed = true
		r.Lent = int32(min(d.Uvarint(), math.MaxInt32))
	}
	r.Repeated = flags == flagRepeated || flags == flagReusedID
	r.ReceiptOffset = 0
	if flags == flagRepeated {
		r.Allowed = true
		r.ReceiptOffset = int32(d.Varint())
	}
	r.Limit = int64(d.Uvarint())
	r.Remaining = int64(d.Uvarint())
	r.RetryAfter = time.Duration(d.Varint())
	r.NextUnit = time.Duration(d.Varint())
	r.ResetAfter = time.Duration(d.Varint())
	r.Delay = time.Duration(d.Varint())
}
