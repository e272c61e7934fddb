package limiter

import (
	"encoding/binary"

	"github.com/murmurate/murmurate/internal/keyspace"
)

// keyedValue is a value in a snapshot. With an End of 0 it removes the key from a replica.
type keyedValue struct {
	key Subject
	storedValue
}

// packValue adds the current value of key, or its removal, to p.
func (s *shard) packValue(key Subject, p *snapshot) {
	packed := keyedValue{key: key}
	if v := s.findValue(key); v != nil {
		packed.storedValue = *v
	}
	p.values = append(p.values, packed)
}

// values writes the section that [keyspace.CutSection] finds. Each value is preceded by its key
// and the time of its last write.
func (w *writer) values(values []keyedValue) {
	w.byte(keyspace.SectionMark)
	w.fixed64(0)
	start := len(w.buf)
	for i := range values {
		v := &values[i]
		w.fixed64(v.key.Lo, v.key.Hi)
		w.wall(v.written)
		w.buf = v.Append(w.buf)
	}
	binary.LittleEndian.PutUint64(w.buf[start-8:], uint64(len(w.buf)-start))
}

// values reads the section of values, if the input begins with one.
func (r *reader) values() (all []keyedValue) {
	section, rest := keyspace.CutSection(r.Rest)
	if len(section) == 0 {
		return nil
	}
	r.Rest = section
	for r.Take(keyspace.SectionHeaderBytes); len(r.Rest) > 0; {
		key, written := Subject{Lo: r.lo(), Hi: r.Uint64()}, r.wall()
		all = append(all, keyedValue{key, storedValue{keyspace.ReadValue(&r.Reader), written}})
	}
	if !r.Bad {
		r.Rest = rest
	}
	return all
}
