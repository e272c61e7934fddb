package transport

import (
	"encoding/binary"

	"github.com/murmurate/murmurate/internal/base/codec"
	"github.com/murmurate/murmurate/limiter"
)

// flagLoan is set in the op byte if a token loan follows the charges and any cooldowns: the ID
// of the new loan and the tokens wanted (uvarint), then the ID of the returned loan and its
// unused tokens (uvarint).
const flagLoan = 0x10

// appendLoan appends l to an encoded call, unless l is zero.
func appendLoan(body []byte, l *limiter.Loan) []byte {
	if *l == (limiter.Loan{}) {
		return body
	}
	body[0] |= flagLoan
	return appendTokens(appendTokens(body, l.ID, l.Want), l.Back, l.Unused)
}

// appendTokens appends the ID of a token loan and a number of tokens.
func appendTokens(b []byte, id limiter.HoldID, tokens int64) []byte {
	b = binary.LittleEndian.AppendUint64(b, id.Hi)
	b = binary.LittleEndian.AppendUint64(b, id.Lo)
	return binary.AppendUvarint(b, uint64(tokens))
}

// decodeLoan reads a loan and reports whether it is valid.
func decodeLoan(d *codec.Reader, l *limiter.Loan) bool {
	l.ID = limiter.HoldID{Hi: d.Uint64(), Lo: d.Uint64()}
	l.Want = int64(d.Uvarint())
	l.Back = limiter.HoldID{Hi: d.Uint64(), Lo: d.Uint64()}
	l.Unused = int64(d.Uvarint())
	return l.Want >= 0 && l.Unused >= 0 && *l != limiter.Loan{}
}
