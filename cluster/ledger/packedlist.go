package ledger

import (
	"cmp"
	"encoding/binary"
	"slices"
	"strings"

	"github.com/murmurate/murmurate/limiter"
)

// packedList is the part of an entryMap that has the usage entries. There is one for nearly every counter, and
// it changes once in a period. So the list is slower than a map, but takes a quarter of its memory for each entry.
type packedList struct {
	// records has, for each entry, its subject, the index of its header, and its Extra. It is only appended to.
	records *strings.Builder
	// offsets has the start of each current record, sorted by key.
	offsets []uint32
	headers []packedHeader
}

// packedHeader is what the entries of one limit have in common.
type packedHeader struct {
	tag        uint64
	end, units int64
}

const subjectBytes = 16

// at returns the entry at an offset, and its record.
func (l *packedList) at(offset uint32) (e Entry, record string) {
	rest := l.records.String()[offset:]
	words := []byte(rest[:subjectBytes])
	subject := limiter.Subject{Hi: binary.LittleEndian.Uint64(words), Lo: binary.LittleEndian.Uint64(words[8:])}
	f := fields{rest[subjectBytes:]}
	header := l.headers[f.next()]
	e.Key = newKey(kindUsage, subject, header.tag)
	e.Value = Value{End: header.end, Units: header.units, Extra: f.text()}
	return e, rest[:len(rest)-len(f.rest)]
}

// find returns the index in offsets that key has, or would have.
func (l *packedList) find(key Key) (i int, found bool) {
	return slices.BinarySearchFunc(l.offsets, key, func(offset uint32, key Key) int {
		// Subject.Lo decides nearly every comparison, and needs no decoding.
		lo := l.records.String()[offset+8 : offset+subjectBytes]
		if order := cmp.Compare(binary.LittleEndian.Uint64([]byte(lo)), key.Subject.Lo); order != 0 {
			return order
		}
		e, _ := l.at(offset)
		return cmp.Or(compareAccounts(e, Entry{Key: key}), cmp.Compare(e.Key.Subject.Hi, key.Subject.Hi))
	})
}

func (l *packedList) get(key Key) Value {
	i, found := l.find(key)
	if !found {
		return Value{}
	}
	e, _ := l.at(l.offsets[i])
	return e.Value
}

// all yields the entries. The caller may change the list meanwhile.
func (l *packedList) all(yield func(Key, Value) bool) {
	for i := 0; i < len(l.offsets); {
		e, _ := l.at(l.offsets[i])
		if !yield(e.Key, e.Value) {
			return
		}
		i = l.indexAfter(e.Key, i)
	}
}

// indexAfter returns the index of the entry that follows key, which was at the given index before any changes.
func (l *packedList) indexAfter(key Key, was int) int {
	if was < len(l.offsets) {
		if e, _ := l.at(l.offsets[was]); e.Key == key {
			return was + 1
		}
	}
	i, found := l.find(key)
	if found {
		return i + 1
	}
	return i
}

// put sets an entry, or deletes it if value is zero.
func (l *packedList) put(key Key, value Value) {
	i, found := l.find(key)
	if found {
		l.offsets = slices.Delete(l.offsets, i, i+1)
	}
	if !value.Exists() {
		return
	}
	header := packedHeader{tag: key.Tag, end: value.End, units: value.Units}
	headerIndex := slices.Index(l.headers, header)
	if headerIndex < 0 {
		headerIndex = len(l.headers)
		l.headers = append(l.headers, header)
	}
	var buf [256]byte
	record := binary.LittleEndian.AppendUint64(buf[:0], key.Subject.Hi)
	record = binary.LittleEndian.AppendUint64(record, key.Subject.Lo)
	record = appendFields(record, uint64(headerIndex))
	record = appendText(record, value.Extra)
	if l.records == nil || l.records.Len()+len(record) > l.records.Cap() {
		l.compact(len(record))
	}
	l.offsets = slices.Insert(l.offsets, i, uint32(l.records.Len()))
	l.records.Write(record)
}

// compact drops the records that were replaced, and makes room for n more bytes.
func (l *packedList) compact(n int) {
	for _, offset := range l.offsets {
		_, record := l.at(offset)
		n += len(record)
	}
	records := new(strings.Builder)
	records.Grow(n + n/8) // the spare room grows with the work, so the cost of each put stays constant
	for i, offset := range l.offsets {
		_, record := l.at(offset)
		l.offsets[i] = uint32(records.Len())
		records.WriteString(record)
	}
	l.records = records
}

// clone returns an independent copy.
func (l *packedList) clone() packedList {
	if len(l.offsets) == 0 {
		return packedList{}
	}
	clone := packedList{records: l.records, offsets: slices.Clone(l.offsets), headers: slices.Clone(l.headers)}
	clone.compact(0)
	return clone
}
