package codec

import "encoding/binary"

// A padded uvarint ends in a redundant zero byte. Every reader gets the same number from it, so
// the padding is a flag that can be added to a format without breaking earlier releases.

// AppendFlagged appends n, which is below 2^63, as a uvarint that is padded if flag is set.
func AppendFlagged(b []byte, n uint64, flag bool) []byte {
	b = binary.AppendUvarint(b, n)
	if flag {
		b[len(b)-1] |= 0x80
		b = append(b, 0)
	}
	return b
}

// Flagged reads what [AppendFlagged] wrote.
func (r *Reader) Flagged() (n uint64, flag bool) {
	from := r.Rest
	n = r.Uvarint()
	size := len(from) - len(r.Rest)
	return n, !r.Bad && size > 1 && from[size-1] == 0
}

// MaxExtras is the largest extras value that [AppendWithExtras] can encode.
const MaxExtras = 1<<20 - 1

// AppendWithExtras appends a duration in ns. Unless extras is 0, it replaces the lowest bits,
// which changes the duration by at most 2.1 ms, and does not lengthen one of more than 1.1 ms.
func AppendWithExtras(b []byte, ns uint64, extras uint32) []byte {
	if extras != 0 {
		ns = (ns-min(ns, MaxExtras+1))&^MaxExtras | uint64(extras)
	}
	return AppendFlagged(b, ns, extras != 0)
}

// WithExtras reads what [AppendWithExtras] wrote.
func (r *Reader) WithExtras() (ns uint64, extras uint32) {
	ns, flag := r.Flagged()
	if flag {
		extras = uint32(ns & MaxExtras)
	}
	return ns, extras
}
