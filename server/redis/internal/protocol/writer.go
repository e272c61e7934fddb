package protocol

import (
	"strconv"
	"strings"
	"unicode"
)

// Failure is the text of an error reply, beginning with its code.
type Failure string

// The errors that many commands have.
const (
	ErrWrongType Failure = "WRONGTYPE Operation against a key holding the wrong kind of value"
	ErrSyntax    Failure = "ERR syntax error"
	ErrInteger   Failure = "ERR value is not an integer or out of range"
)

// ErrArity returns the error for a command with too few or too many arguments.
func ErrArity(name string) Failure {
	return Failure("ERR wrong number of arguments for '" + name + "' command")
}

// Clip shortens a client's text for an error message.
func Clip(s string) string { return s[:min(len(s), 128)] }

// Writer encodes replies.
type Writer struct {
	Buf   []byte
	RESP3 bool
}

// Raw writes text that is already encoded.
func (w *Writer) Raw(s string) { w.Buf = append(w.Buf, s...) }

func (w *Writer) header(kind byte, n int64) {
	if 0 <= n && n <= 9 {
		w.Buf = append(w.Buf, kind, '0'+byte(n), '\r', '\n')
		return
	}
	w.Buf = append(strconv.AppendInt(append(w.Buf, kind), n, 10), '\r', '\n')
}

// OK writes the status OK.
func (w *Writer) OK() { w.Raw("+OK\r\n") }

// Integer writes n as an integer.
func (w *Writer) Integer(n int64) { w.header(':', n) }

// Array begins an array of n elements.
func (w *Writer) Array(n int) { w.header('*', int64(n)) }

// Integers writes an array of integers.
func (w *Writer) Integers(list ...int64) {
	w.Array(len(list))
	for _, n := range list {
		w.Integer(n)
	}
}

// Flag writes 1 or 0.
func (w *Writer) Flag(set bool) {
	if set {
		w.Integer(1)
	} else {
		w.Integer(0)
	}
}

// Pairs begins a map, which RESP2 sends as a flat array.
func (w *Writer) Pairs(n int) {
	if w.RESP3 {
		w.header('%', int64(n))
	} else {
		w.Array(2 * n)
	}
}

// Null writes a missing string.
func (w *Writer) Null() {
	if w.RESP3 {
		w.Raw("_\r\n")
	} else {
		w.Raw("$-1\r\n")
	}
}

// NullArray writes a missing array.
func (w *Writer) NullArray() {
	if w.RESP3 {
		w.Null()
	} else {
		w.Array(-1)
	}
}

// Bulk writes each text as a string.
func (w *Writer) Bulk(texts ...string) {
	for _, s := range texts {
		w.header('$', int64(len(s)))
		w.Buf = append(append(w.Buf, s...), '\r', '\n')
	}
}

// Decimal writes n as a string.
func (w *Writer) Decimal(n int64) {
	var digits [20]byte
	w.Bulk(string(strconv.AppendInt(digits[:0], n, 10)))
}

// Verbatim writes lines that redis-cli prints without quotes.
func (w *Writer) Verbatim(s string) {
	if !w.RESP3 {
		w.Bulk(s)
		return
	}
	w.header('=', int64(len("txt:")+len(s)))
	w.Raw("txt:" + s + "\r\n")
}

// Fail writes an error. A client's text in it can neither end the reply nor control a terminal.
func (w *Writer) Fail(f Failure) {
	w.Raw("-")
	w.Raw(strings.Map(func(r rune) rune {
		if !unicode.IsPrint(r) {
			return ' '
		}
		return r
	}, string(f)))
	w.Raw("\r\n")
}
