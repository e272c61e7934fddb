package codec

import "encoding/binary"

// maxShort is the longest string whose length fits in one byte.
const maxShort = 255

// Reader reads fields from the front of a message. After the first field that
// is missing or too long, every field reads as zero, so a caller checks Bad
// once at the end. The slices that it returns alias the message.
type Reader struct {
	// Rest is the unread part of the message.
	Rest []byte
	// Bad is set once a field is missing or invalid.
	Bad bool
}

// Fail marks the message as malformed and discards the rest of it.
func (r *Reader) Fail() {
	r.Rest = nil
	r.Bad = true
}

// Done reports whether every field was read and nothing is left over.
func (r *Reader) Done() bool { return !r.Bad && len(r.Rest) == 0 }

// Take reads n bytes.
func (r *Reader) Take(n uint64) []byte {
	if n > uint64(len(r.Rest)) {
		r.Fail()
		return nil
	}
	b := r.Rest[:n:n]
	r.Rest = r.Rest[n:]
	return b
}

// Uint8 reads one byte.
func (r *Reader) Uint8() uint8 {
	if len(r.Rest) == 0 {
		r.Fail()
		return 0
	}
	b := r.Rest[0]
	r.Rest = r.Rest[1:]
	return b
}

// Uint64 reads a little-endian integer of eight bytes.
func (r *Reader) Uint64() uint64 {
	b := r.Take(8)
	if r.Bad {
		return 0
	}
	return binary.LittleEndian.Uint64(b)
}

// BigUint64 reads a big-endian integer of eight bytes.
func (r *Reader) BigUint64() uint64 {
	b := r.Take(8)
	if r.Bad {
		return 0
	}
	return binary.BigEndian.Uint64(b)
}

// Uvarint reads an unsigned varint.
func (r *Reader) Uvarint() uint64 {
	if len(r.Rest) > 0 && r.Rest[0] < 0x80 { // most take one byte
		v := r.Rest[0]
		r.Rest = r.Rest[1:]
		return uint64(v)
	}

	v, n := binary.Uvarint(r.Rest)
	if n <= 0 {
		r.Fail()
		return 0
	}
	r.Rest = r.Rest[n:]
	return v
}

// Varint reads a signed varint.
func (r *Reader) Varint() int64 {
	v, n := binary.Varint(r.Rest)
	if n <= 0 {
		r.Fail()
		return 0
	}
	r.Rest = r.Rest[n:]
	return v
}

// Bytes reads a uvarint length of at most limit, and then that many bytes.
func (r *Reader) Bytes(limit int) []byte {
	n := r.Uvarint()
	if n > uint64(limit) {
		r.Fail()
		return nil
	}
	return r.Take(n)
}

// Short reads what [AppendShort] wrote.
func (r *Reader) Short() []byte { return r.Take(uint64(r.Uint8())) }

// AppendShort appends a one-byte length and s, truncated to 255 bytes.
func AppendShort(b []byte, s string) []byte {
	s = s[:min(len(s), maxShort)]
	return append(append(b, byte(len(s))), s...)
}
