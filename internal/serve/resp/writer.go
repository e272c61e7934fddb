package resp

import (
	"strconv"
	"strings"
	"unicode"
)

// failure is the text of an error reply, beginning with its code.
type failure string

const (
	errSyntax  failure = "ERR syntax error"
	errInteger failure = "ERR value is not an integer or out of range"
)

func errArity(name string) failure {
	return failure("ERR wrong number of arguments for '" + name + "' command")
}

// clip shortens a client's text for an error message.
func clip(s string) string { return s[:min(len(s), 128)] }

// writer encodes replies.
type writer struct {
	buf   []byte
	resp3 bool
}

func (w *writer) raw(s string) { w.buf = append(w.buf, s...) }

func (w *writer) header(kind byte, n int64) {
	w.buf = append(strconv.AppendInt(append(w.buf, kind), n, 10), '\r', '\n')
}

func (w *writer) ok()             { w.raw("+OK\r\n") }
func (w *writer) integer(n int64) { w.header(':', n) }
func (w *writer) array(n int)     { w.header('*', int64(n)) }

func (w *writer) integers(list ...int64) {
	w.array(len(list))
	for _, n := range list {
		w.integer(n)
	}
}

// flag writes 1 or 0.
func (w *writer) flag(set bool) {
	if set {
		w.integer(1)
	} else {
		w.integer(0)
	}
}

// pairs begins a map, which RESP2 sends as a flat array.
func (w *writer) pairs(n int) {
	if w.resp3 {
		w.header('%', int64(n))
	} else {
		w.array(2 * n)
	}
}

func (w *writer) null() {
	if w.resp3 {
		w.raw("_\r\n")
	} else {
		w.raw("$-1\r\n")
	}
}

// bulk writes each text as a string.
func (w *writer) bulk(texts ...string) {
	for _, s := range texts {
		w.header('$', int64(len(s)))
		w.buf = append(append(w.buf, s...), '\r', '\n')
	}
}

// decimal writes n as a string.
func (w *writer) decimal(n int64) {
	var digits [20]byte
	w.bulk(string(strconv.AppendInt(digits[:0], n, 10)))
}

// verbatim writes lines that redis-cli prints without quotes.
func (w *writer) verbatim(s string) {
	if !w.resp3 {
		w.bulk(s)
		return
	}
	w.header('=', int64(len("txt:")+len(s)))
	w.raw("txt:" + s + "\r\n")
}

// fail writes an error. A client's text in it can neither end the reply nor control a terminal.
func (w *writer) fail(f failure) {
	w.raw("-")
	w.raw(strings.Map(func(r rune) rune {
		if !unicode.IsPrint(r) {
			return ' '
		}
		return r
	}, string(f)))
	w.raw("\r\n")
}
