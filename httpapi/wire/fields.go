package wire

import (
	"encoding/binary"
	"time"

	"github.com/murmurate/murmurate/internal/base/codec"
)

// coder writes the fields of a message or reads them, so that one function describes both
// directions of a format. While writing it does not change the fields.
type coder struct {
	reading bool
	in      codec.Reader
	// tooMany is set if reading has failed at a list that is longer than its limit.
	tooMany bool
	out     []byte
}

func reader(data []byte) *coder { return &coder{reading: true, in: codec.Reader{Rest: data}} }

func (c *coder) int(v *int64) {
	if c.reading {
		*v = c.in.Varint()
	} else {
		c.out = binary.AppendVarint(c.out, *v)
	}
}

// number codes an integer of any type. A value that the type cannot hold is malformed.
func number[T ~uint8 | ~int | time.Duration](c *coder, v *T) {
	n := int64(*v)
	c.int(&n)
	if c.reading {
		*v = T(n)
		if int64(*v) != n {
			c.in.Fail()
		}
	}
}

// flags codes up to eight booleans in one byte.
func (c *coder) flags(vs ...*bool) {
	if c.reading {
		bits := c.in.Uint8()
		for i, v := range vs {
			*v = bits&(1<<i) != 0
		}
		return
	}
	var bits byte
	for i, v := range vs {
		if *v {
			bits |= 1 << i
		}
	}
	c.out = append(c.out, bits)
}

// bytes codes a byte string. What it reads aliases the message.
func (c *coder) bytes(v *[]byte) {
	if c.reading {
		*v = c.in.Bytes(len(c.in.Rest))
	} else {
		c.out = append(binary.AppendUvarint(c.out, uint64(len(*v))), *v...)
	}
}

func (c *coder) texts(vs ...*string) {
	for _, v := range vs {
		if c.reading {
			*v = string(c.in.Bytes(len(c.in.Rest)))
		} else {
			c.out = append(binary.AppendUvarint(c.out, uint64(len(*v))), *v...)
		}
	}
}

// list codes the length of a slice and returns the slice, for the caller to code its
// elements. Each element must take at least one byte.
func list[T any](c *coder, v *[]T, limit int) []T {
	n := len(*v)
	number(c, &n)
	switch {
	case !c.reading || n == 0:
	case n < 0 || n > limit || n > len(c.in.Rest):
		c.tooMany = n > limit && n <= len(c.in.Rest)
		c.in.Fail()
	default:
		*v = make([]T, n)
	}
	return *v
}

// optional codes whether a pointer is set, and reports it.
func optional[T any](c *coder, v **T) bool {
	set := *v != nil
	c.flags(&set)
	if set && c.reading {
		*v = new(T)
	}
	return set
}
