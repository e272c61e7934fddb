package transport

import (
	"encoding/binary"
	"fmt"

	"github.com/murmurate/murmurate/internal/base/codec"
)

// A frameParcel and a frameAnswer hold a part of a parcel, or of the answer to
// one: the sender's digest (uint64), a note (uvarint), how many bytes are still
// to come in the next frames of this kind (uvarint), and the part. The note is
// the time left in microseconds of a parcel, and the code of an answer.
//
// Neither has a number: the parts of one follow those of another, and answers
// come in the order of their parcels. A parcel that is given up half way ends
// early, in a part with no time left.
type part struct {
	digest uint64
	note   uint64
	rest   int
	bytes  []byte
}

func (p *part) append(b []byte, k kind) []byte {
	start := len(b)
	b = openFrame(b, k)
	b = binary.LittleEndian.AppendUint64(b, p.digest)
	b = binary.AppendUvarint(b, p.note)
	b = binary.AppendUvarint(b, uint64(p.rest))
	return closeFrame(append(b, p.bytes...), start)
}

// decodePart reads a part, whose bytes alias the frame.
func decodePart(body []byte) (part, error) {
	d := codec.Reader{Rest: body}
	p := part{digest: d.Uint64(), note: d.Uvarint()}
	rest := d.Uvarint()
	if d.Bad || rest > MaxParcelBytes {
		return part{}, errMalformed
	}
	p.rest, p.bytes = int(rest), d.Rest
	return p, nil
}

// join adds the part to those before it.
func (p *part) join(before []byte) ([]byte, error) {
	if n := len(before) + len(p.bytes) + p.rest; n > MaxParcelBytes {
		return nil, fmt.Errorf("%w: a parcel of %d bytes, at most %d allowed", errMalformed, n, MaxParcelBytes)
	}
	return append(before, p.bytes...), nil
}
