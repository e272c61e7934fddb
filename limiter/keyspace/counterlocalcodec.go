package keyspace

import "github.com/murmurate/murmurate/internal/base/codec"

// Append appends the encoding of l to b. Data directories store it, so it must not change.
func (l *LocalCounter) Append(b []byte) []byte {
	b = append(b, codec.FlagIf(l.state.Expires, 1), codec.FlagIf(l.dirty, 1), byte(l.database))
	return codec.AppendVarints(b, l.state.Value, l.state.End, l.initial, l.added, l.unsure, l.expiry, int64(l.flags))
}

// ReadLocalCounter decodes the result of [LocalCounter.Append].
func ReadLocalCounter(r *codec.Reader) (l LocalCounter) {
	l.state.Expires = r.Uint8() != 0
	l.dirty = r.Uint8() != 0
	l.database = Database(r.Uint8())
	l.state.Value = r.Varint()
	l.state.End = r.Varint()
	l.initial = r.Varint()
	l.added = r.Varint()
	l.unsure = r.Varint()
	l.expiry = r.Varint()
	l.flags = OpFlags(r.Varint())
	return l
}
