package replication

import (
	"encoding/binary"
	"slices"

	"github.com/murmurate/murmurate/internal/base/codec"
)

// coder writes or reads fields. Each format is described once, by a function that
// passes its fields to a coder, so the two directions cannot disagree. Writing never
// changes a field.
type coder struct {
	reading bool
	in      codec.Reader
	out     []byte
}

// encode appends what code describes to b.
func encode(b []byte, code func(*coder)) []byte {
	c := coder{out: b}
	code(&c)
	return c.out
}

// decodePrefix reads what code describes, and returns the rest of b.
func decodePrefix(b []byte, code func(*coder)) (rest []byte, ok bool) {
	c := coder{reading: true, in: codec.Reader{Rest: b}}
	code(&c)
	return c.in.Rest, !c.in.Bad
}

// decode reads what code describes. It ignores what later versions have appended.
func decode(b []byte, code func(*coder)) bool {
	_, ok := decodePrefix(b, code)
	return ok
}

// require makes reading fail unless ok.
func (c *coder) require(ok bool) {
	if c.reading && !ok {
		c.in.Fail()
	}
}

// more reports whether to code a field at the end of a record. Release 0.7 does not write it.
func (c *coder) more() bool { return !c.reading || len(c.in.Rest) > 0 }

// retired codes a zero in place of a field that is no longer used, so that later fields keep their position.
func (c *coder) retired() { upTo(c, new(uint8), 0) }

type integer interface {
	~int | ~int64 | ~uint8 | ~uint32 | ~uint64
}

// number codes a uvarint.
func number[T integer](c *coder, v *T) {
	if !c.reading {
		c.out = binary.AppendUvarint(c.out, uint64(*v))
		return
	}
	n := c.in.Uvarint()
	*v = T(n)
	c.require(uint64(*v) == n)
}

// upTo codes a number from 0 to most.
func upTo[T integer](c *coder, v *T, most T) {
	number(c, v)
	c.require(*v >= 0 && *v <= most)
}

func (c *coder) flag(v *bool) {
	var n uint8
	if *v {
		n = 1
	}
	upTo(c, &n, 1)
	if c.reading {
		*v = n == 1
	}
}

// bytes codes a length and that many bytes. What it reads aliases the input.
func (c *coder) bytes(v *[]byte) {
	if c.reading {
		*v = c.in.Bytes(len(c.in.Rest))
	} else {
		c.out = binary.AppendUvarint(c.out, uint64(len(*v)))
		c.out = append(c.out, *v...)
	}
}

func (c *coder) text(v *string) {
	b := []byte(*v)
	c.bytes(&b)
	if c.reading {
		*v = string(b)
	}
}

// record codes a length followed by fields, so that later versions can append more fields.
func (c *coder) record(code func(*coder)) {
	if c.reading {
		c.readRecord(code)
		return
	}

	// The length is known only afterwards. Reserve one byte for it, which is enough for most records.
	start := len(c.out)
	c.out = append(c.out, 0)
	code(c)

	var length [binary.MaxVarintLen64]byte
	n := binary.PutUvarint(length[:], uint64(len(c.out)-start-1))
	c.out = slices.Replace(c.out, start, start+1, length[:n]...)
}

// readRecord lets code read one record, and skips the fields that it leaves.
func (c *coder) readRecord(code func(*coder)) {
	fields := c.in.Bytes(len(c.in.Rest))
	after := c.in
	c.in = codec.Reader{Rest: fields}
	code(c)
	valid := !c.in.Bad
	c.in = after
	c.require(valid)
}

// maxPresized bounds the elements that list allocates before it has read them.
const maxPresized = 4096

// list codes a count followed by that many elements.
func list[T any](c *coder, v *[]T, code func(*coder, *T)) {
	n := len(*v)
	upTo(c, &n, len(c.in.Rest)) // each element takes at least one byte
	if c.reading && !c.in.Bad {
		*v = slices.Grow(*v, min(n, maxPresized))
	}
	for i := 0; i < n && !c.in.Bad; i++ {
		if c.reading {
			*v = append(*v, *new(T))
		}
		code(c, &(*v)[i])
	}
}

// optional codes a pointer that may be nil: a flag, followed by the value if there is one.
func optional[T any](c *coder, v **T, code func(*coder, *T)) {
	present := *v != nil
	c.flag(&present)
	if !present {
		return
	}
	if c.reading {
		*v = new(T)
	}
	code(c, *v)
}
