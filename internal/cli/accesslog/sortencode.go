package accesslog

import (
	"encoding/binary"
	"net/netip"
	"slices"
	"strings"
	"time"
)

// SortFields selects what is kept of a record. Time and Addr are always kept.
type SortFields struct {
	Method, Host bool
	// Path keeps Target up to its query, and Query keeps all of it.
	Path, Query      bool
	Status, Duration bool
	// Headers, in canonical form, and Attrs are the names to keep.
	Headers, Attrs []string
}

// encode appends the selected fields of r, other than its time.
func (f *SortFields) encode(b []byte, r *Record) []byte {
	switch {
	case r.Addr.Is4():
		a := r.Addr.As4()
		b = append(append(b, 4), a[:]...)
	case r.Addr.Is6():
		a := r.Addr.As16()
		b = append(append(b, 16), a[:]...)
	default:
		b = append(b, 0)
	}
	if f.Method {
		b = appendText(b, r.Method)
	}
	if f.Host {
		b = appendText(b, r.Host)
	}
	if f.Query {
		b = appendText(b, r.Target)
	} else if f.Path {
		path, _, _ := strings.Cut(r.Target, "?")
		b = appendText(b, path)
	}
	if f.Status {
		b = binary.AppendUvarint(b, uint64(r.Status))
	}
	if f.Duration {
		b = binary.AppendUvarint(b, uint64(r.Duration))
	}
	b = appendNamed(b, r.Headers, f.Headers, 0)
	return appendNamed(b, r.Attrs, f.Attrs, len(f.Headers))
}

func appendText(b []byte, s string) []byte {
	return append(binary.AppendUvarint(b, uint64(len(s))), s...)
}

// appendNamed appends each field that has one of the names, with the name's index plus base.
func appendNamed(b []byte, fields []Field, names []string, base int) []byte {
	for _, field := range fields {
		if i := slices.Index(names, field.Name); i >= 0 {
			b = appendText(binary.AppendUvarint(b, uint64(base+i)), field.Value)
		}
	}
	return b
}

// decode reverses encode. It reuses r's slices, and allocates r's strings together.
func (f *SortFields) decode(r *Record, at instant, b []byte) {
	r.Time = time.Unix(at.sec, int64(at.nsec)).UTC()
	end := 1 + int(b[0])
	r.Addr, _ = netip.AddrFromSlice(b[1:end]) // no bytes give the zero Addr
	d := decoder(b[end:])
	if f.Method {
		r.Method = d.text()
	}
	if f.Host {
		r.Host = d.text()
	}
	if f.Query || f.Path {
		r.Target = d.text()
	}
	if f.Status {
		r.Status = int(d.number())
	}
	if f.Duration {
		r.Duration = time.Duration(d.number())
	}
	r.Headers = r.Headers[:0]
	r.Attrs = r.Attrs[:0]
	for d != "" {
		if i := int(d.number()); i < len(f.Headers) {
			r.Headers = append(r.Headers, Field{Name: f.Headers[i], Value: d.text()})
		} else {
			r.Attrs = append(r.Attrs, Field{Name: f.Attrs[i-len(f.Headers)], Value: d.text()})
		}
	}
}

// decoder is the unread part of an encoded record. Unlike a codec.Reader it reads a string, so
// that all the fields of a record share one allocation.
type decoder string

func (d *decoder) number() (n uint64) {
	for i := 0; ; i++ {
		c := (*d)[i]
		n |= uint64(c&0x7f) << (7 * i)
		if c < 0x80 {
			*d = (*d)[i+1:]
			return n
		}
	}
}

func (d *decoder) text() string {
	n := d.number()
	s := (*d)[:n]
	*d = (*d)[n:]
	return string(s)
}
