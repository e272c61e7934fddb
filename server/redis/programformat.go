package redis

import (
	"encoding/binary"
	"math"
	"unsafe"

	"github.com/murmurate/murmurate/internal/base/codec"
)

// The body of a program travels between nodes. A number is a uvarint, a flag is the number 0 or 1,
// and a text is its length and its bytes.
//
//	body    = atomic:flag room:number count:number {sha:text source:text} {command}
//	command = resp3:flag count:number {argument:text} count:number {key:number}
//
// room bounds the reply. A key is a position in Program.Keys. The first argument is the name of
// the command. A script is always named by its SHA, and a command with a join has one key.

func appendNumber(b []byte, n int) []byte { return binary.AppendUvarint(b, uint64(n)) }

func appendText(b []byte, s string) []byte { return append(appendNumber(b, len(s)), s...) }

func appendFlag(b []byte, set bool) []byte {
	if set {
		return append(b, 1)
	}
	return append(b, 0)
}

// bodyReader reads a body. Its texts share the body's memory.
type bodyReader struct{ codec.Reader }

// number reads a number up to most.
func (r *bodyReader) number(most int) int {
	n := r.Uvarint()
	if n > math.MaxInt32 || int(n) > most {
		r.Fail()
		return 0
	}
	return int(n)
}

func (r *bodyReader) flag() bool { return r.number(1) == 1 }

// count reads the number of items that follow.
func (r *bodyReader) count() int { return r.number(len(r.Rest)) }

func (r *bodyReader) text() string {
	b := r.Take(r.Uvarint())
	return unsafe.String(unsafe.SliceData(b), len(b)) //nolint:gosec // a body does not change during a run
}

// record is the kind of a part of a program's reply. Each part is that byte, a little-endian
// uint32, and so many bytes of content. The numbers travel between nodes.
type record uint8

const (
	// recordReply holds the reply to the next command. Commands that get none have not run.
	recordReply record = iota
	// recordDenial is recordReply for a command that is reported as denied.
	recordDenial
	// recordNeedsSource means that the owner lacks a script.
	recordNeedsSource
	// recordNeedsRoom means that the next reply does not fit.
	recordNeedsRoom
	// recordUnsupported holds the name of a command that the latest script could not call.
	recordUnsupported
	// recordUndeclared means that the latest script used a key that it was not given.
	recordUndeclared
	// recordStopped means that the latest script exceeded a limit.
	recordStopped
	// recordRefused holds the error of a write of the latest command that would have made a value too large.
	recordRefused
)

const recordHeader = 5

func appendRecord(b []byte, kind record, content string) []byte {
	return append(binary.LittleEndian.AppendUint32(append(b, byte(kind)), uint32(len(content))), content...)
}

// sealRecord makes all of b one record, by rewriting the header with which it begins.
func sealRecord(b []byte, kind record) {
	b[0] = byte(kind)
	binary.LittleEndian.PutUint32(b[1:], uint32(len(b)-recordHeader))
}

// cutRecord reports false if b does not begin with a whole record.
func cutRecord(b []byte) (kind record, content, rest []byte, ok bool) {
	if len(b) < recordHeader {
		return 0, nil, nil, false
	}
	size := binary.LittleEndian.Uint32(b[1:])
	rest = b[recordHeader:]
	if size > uint32(len(rest)) {
		return 0, nil, nil, false
	}
	return record(b[0]), rest[:size], rest[size:], true
}
