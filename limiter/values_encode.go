package limiter

import (
	"encoding/binary"

	"github.com/murmurate/murmurate/limiter/keyspace"
)

// keyedValue is a value in a snapshot. With an End of 0 it removes the key from a replica.
type keyedValue struct {
	key Subject
	storedValue
	// base is set if only the delta from that version is sent. After decoding, only base.written
	// is set, and Data holds the delta.
	base *storedValue
}

func (v keyedValue) isDelta() bool { return v.base != nil }

// deltaKind is the kind of an encoded value whose data is a delta. The time at which its base was
// written follows it.
const deltaKind keyspace.Kind = 0x7f

// values writes the section that [keyspace.CutSection] finds.
func (w *writer) values(values []keyedValue) {
	w.byte(keyspace.SectionMark)
	lengthAt := len(w.buf)
	w.fixed64(0) // the length is filled in below

	start := len(w.buf)
	for i := range values {
		w.value(&values[i])
	}
	binary.LittleEndian.PutUint64(w.buf[lengthAt:], uint64(len(w.buf)-start))
}

// values reads the section of values, if the input begins with one.
func (r *reader) values() (all []keyedValue) {
	section, rest := keyspace.CutSection(r.Rest)
	if len(section) == 0 {
		return nil
	}

	r.Rest = section
	r.Take(keyspace.SectionHeaderBytes)
	for len(r.Rest) > 0 {
		all = append(all, r.value())
	}
	if !r.Bad {
		r.Rest = rest
	}
	return all
}

// value writes a key, the time of its last write, and its value. If the value is flagged, the low
// bits of the time are the database.
func (w *writer) value(v *keyedValue) {
	w.fixed64(v.key.Lo, v.key.Hi)
	w.wall(v.written | int64(v.database))
	if !v.isDelta() {
		w.buf = v.AppendFlagged(w.buf, v.database != 0)
		return
	}

	delta := keyspace.Value{Kind: deltaKind, Expires: v.Expires, End: v.End, Data: v.Tree.DeltaFrom(v.base.Tree)}
	w.buf = delta.AppendFlagged(w.buf, v.database != 0)
	w.wall(v.base.written)
}

// value reads what [writer.value] has written.
func (r *reader) value() (v keyedValue) {
	v.key.Lo = r.lo()
	v.key.Hi = r.Uint64()
	written := r.wall()
	v.written = written &^ (writtenStep - 1)

	var hasDatabase bool
	v.Value, hasDatabase = keyspace.ReadFlaggedValue(&r.Reader)
	if hasDatabase {
		v.database = uint8(written - v.written)
	}
	if v.Kind == deltaKind {
		v.base = &storedValue{written: r.wall()}
	}
	return v
}
