package wal

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/cespare/xxhash/v2"
)

// Record is a change of one key.
type Record struct {
	Bucket, Key []byte
	// Value is nil for a deletion.
	Value []byte
}

// A header has three words: its own checksum, the size word, and the checksum of the body.
const (
	sizeAt      = 4
	bodySumAt   = 8
	headerBytes = 12
)

// The bits of a header's size word.
const (
	flagFirst  = 1 << 31
	flagLast   = 1 << 30
	flagDelete = 1 << 29
	sizeMask   = flagDelete - 1
)

var le = binary.LittleEndian

// Nearly all records are in commonBucket, so they store shortName instead of its length and name.
// shortName is the length 0 as a two-byte uvarint, which is never written otherwise. Format 3 spells the name out.
var (
	commonBucket = []byte("counters")
	shortName    = []byte{0x80, 0}
)

func (r *Record) check() error {
	switch {
	case len(r.Bucket) == 0 || len(r.Key) == 0:
		return errors.New("a record needs a bucket and a key")
	case len(r.Bucket)+len(r.Key)+len(r.Value) > sizeMask-2*binary.MaxVarintLen32:
		return fmt.Errorf("a record of %s is larger than 512 MiB", r.Bucket)
	}
	return nil
}

// position is where a record begins.
type position struct {
	file   uint64
	offset int64
}

// headerSum returns the checksum of a header. It includes the position, so that a copy of a record
// at another place is not valid.
func headerSum(at position, header []byte) uint32 {
	var b [24]byte
	le.PutUint64(b[:], at.file)
	le.PutUint64(b[8:], uint64(at.offset))
	copy(b[16:], header[sizeAt:headerBytes])
	return uint32(xxhash.Sum64(b[:]))
}

// encoder builds the bytes of one commit.
type encoder struct {
	buf []byte
	// start is where buf begins.
	start position
	// newest is the index in buf of the record that was added last.
	newest int
	begun  bool
}

// add appends a record to the commit.
func (e *encoder) add(r Record) {
	at := len(e.buf)
	b := e.buf
	b = append(b, make([]byte, headerBytes)...)
	if bytes.Equal(r.Bucket, commonBucket) {
		b = append(b, shortName...)
	} else {
		b = appendField(b, r.Bucket)
	}
	b = appendField(b, r.Key)
	b = append(b, r.Value...)

	body := b[at+headerBytes:]
	size := uint32(len(body))
	if r.Value == nil {
		size |= flagDelete
	}
	if !e.begun {
		size |= flagFirst
	}
	le.PutUint32(b[at+bodySumAt:], uint32(xxhash.Sum64(body)))

	e.buf = b
	e.newest = at
	e.begun = true
	e.setSize(size)
}

// finish marks the newest record as the last of the commit.
func (e *encoder) finish() {
	size := le.Uint32(e.buf[e.newest+sizeAt:])
	e.setSize(size | flagLast)
}

// setSize sets the size word of the newest record, and updates the checksum of its header.
func (e *encoder) setSize(size uint32) {
	header := e.buf[e.newest:]
	at := position{file: e.start.file, offset: e.start.offset + int64(e.newest)}
	le.PutUint32(header[sizeAt:], size)
	le.PutUint32(header, headerSum(at, header))
}

// entry is a record as it was read. Its header is intact, and its body is not checked yet.
type entry struct {
	offset     int64
	size, sum  uint32
	body       []byte
	Record     // parts of body
	wellFormed bool
}

func (e *entry) end() int64 { return e.offset + headerBytes + int64(len(e.body)) }

func (e *entry) intact() bool { return e.wellFormed && uint32(xxhash.Sum64(e.body)) == e.sum }

// parse splits the body. It leaves Record empty if that is malformed.
func (e *entry) parse() {
	e.Record = Record{}
	bucket, rest := cutField(e.body)
	key, value := cutField(rest)
	e.wellFormed = value != nil
	if !e.wellFormed {
		return
	}
	if bytes.HasPrefix(e.body, shortName) {
		bucket = commonBucket
	}
	e.Record = Record{Bucket: bucket, Key: key, Value: value}
	if e.size&flagDelete != 0 {
		e.Value = nil
	}
}

// appendField appends the length of field as a uvarint, and then field.
func appendField(b, field []byte) []byte {
	b = binary.AppendUvarint(b, uint64(len(field)))
	return append(b, field...)
}

// cutField returns the field that b begins with, and the rest. Both are nil if there is none.
func cutField(b []byte) (field, rest []byte) {
	length, n := binary.Uvarint(b)
	if n <= 0 || length > uint64(len(b)-n) {
		return nil, nil
	}
	return b[n:][:length], b[n:][length:]
}
