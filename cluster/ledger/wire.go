package ledger

import (
	"encoding/binary"
	"slices"

	"github.com/murmurate/murmurate/internal/base/codec"
	"github.com/murmurate/murmurate/limiter"
)

// Hashes and times take 8 bytes, little-endian. Other numbers are uvarints, and a list or a string
// follows its length. Readers ignore what follows the fields that they know.

// minEntryBytes is the length of an encoded deletion.
const minEntryBytes = 3*8 + 1 + 8 + 2

func appendEntry(b []byte, key Key, value Value) []byte {
	b = binary.LittleEndian.AppendUint64(b, key.Subject.Hi)
	b = binary.LittleEndian.AppendUint64(b, key.Subject.Lo)
	b = binary.LittleEndian.AppendUint64(b, key.Tag)
	b = append(b, byte(kindOf(key)))
	b = binary.LittleEndian.AppendUint64(b, uint64(value.End))
	b = appendFields(b, uint64(value.Units))
	return appendText(b, value.storedForm().Extra)
}

func readEntry(r *codec.Reader) (e Entry) {
	subject := limiter.Subject{Hi: r.Uint64(), Lo: r.Uint64()}
	tag := r.Uint64()
	kind := entryKind(r.Uint8())
	e.Key = newKey(kind, subject, tag)
	e.Value = Value{End: int64(r.Uint64()), Units: int64(r.Uvarint()), Extra: string(r.Take(r.Uvarint()))}
	if kind.isAside() || kind.isVersion() {
		r.Fail() // these exist only on disk
	}
	return e.memoryForm()
}

func readPosition(r *codec.Reader) Position {
	return Position{Chain: r.Uvarint(), Opened: r.Uvarint(), Term: r.Uvarint(), Sequence: r.Uvarint(), Epoch: r.Uvarint()}
}

// readUpTo reads a number that must not exceed bound.
func readUpTo(r *codec.Reader, bound int) int {
	n := r.Uvarint()
	if n > uint64(bound) {
		r.Fail()
		return 0
	}
	return int(n)
}

// Append appends the encoding of the book to buf.
func (b *Book) Append(buf []byte) []byte {
	buf = slices.Grow(buf, 32+b.entries.len()*(minEntryBytes+16))
	buf = b.version.head.append(buf)
	buf = appendFlag(buf, b.version.damaged)
	buf = appendFields(buf, uint64(len(b.version.ancestors)))
	for _, p := range b.version.ancestors {
		buf = p.append(buf)
	}
	buf = appendFields(buf, uint64(b.entries.len()))
	for key, value := range b.entries.all {
		buf = appendEntry(buf, key, value)
	}
	return buf
}

// ReadBook decodes the result of [Book.Append].
func ReadBook(encoded []byte) (b *Book, ok bool) {
	r := &codec.Reader{Rest: encoded}
	b = new(Book)
	b.version.head = readPosition(r)
	b.version.damaged = r.Uint8() != 0
	for range readUpTo(r, maxAncestors) {
		b.version.ancestors = append(b.version.ancestors, readPosition(r))
	}
	n := readUpTo(r, len(r.Rest)/minEntryBytes)
	b.entries.cells = make(map[cellKey]cell, n)
	for range n {
		e := readEntry(r)
		b.put(e.Key, e.Value)
	}
	return b, !r.Bad
}

// Append appends the encoding of the message's records and acks to b.
func (m *Message) Append(b []byte) []byte {
	b = appendFields(b, uint64(len(m.Records)))
	for _, r := range m.Records {
		b = appendFields(b, uint64(r.Partition))
		b = r.Position.append(b)
		b = appendFields(b, uint64(len(r.Changes)))
		for _, e := range r.Changes {
			b = appendEntry(b, e.Key, e.Value)
		}
		b = appendFields(b, uint64(len(r.Book)))
		b = append(b, r.Book...)
	}
	b = appendFields(b, uint64(len(m.Acks)))
	for _, ack := range m.Acks {
		b = appendFields(b, uint64(ack.Partition), ack.Term, ack.Sequence)
		b = appendFlag(b, ack.Failed)
	}
	return b
}

// Read decodes the result of [Message.Append]. The books of its records alias r's input.
func (m *Message) Read(r *codec.Reader, partitions int) {
	for n := r.Uvarint(); n > 0 && !r.Bad; n-- {
		record := Record{Partition: readUpTo(r, partitions-1), Position: readPosition(r)}
		record.Changes = make([]Entry, readUpTo(r, len(r.Rest)/minEntryBytes))
		for i := range record.Changes {
			record.Changes[i] = readEntry(r)
		}
		record.Book = r.Take(r.Uvarint())
		m.Records = append(m.Records, record)
	}
	for n := r.Uvarint(); n > 0 && !r.Bad; n-- {
		m.Acks = append(m.Acks, Ack{Partition: readUpTo(r, partitions-1), Term: r.Uvarint(), Sequence: r.Uvarint(), Failed: r.Uint8() != 0})
	}
}
