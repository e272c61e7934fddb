package lua

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	lua "github.com/yuin/gopher-lua"

	"github.com/murmurate/murmurate/limiter/keyspace"
	"github.com/murmurate/murmurate/server/redis/internal/protocol"
)

// readReply removes one reply from m.hostOut, and converts it to a Lua value.
func (m *machine) readReply() value {
	m.spend(4)
	in := &m.hostOut
	end := bytes.IndexByte(in.Buf, '\r')
	kind := in.Buf[0]
	line := in.Buf[1:end]
	in.Buf = in.Buf[end+2:]
	switch kind {
	case '+':
		return m.wrap(lua.LString("ok"), lua.LString(line))
	case '-':
		return m.errorTable(string(line))
	case '_':
		return lua.LNil
	case '#':
		return lua.LBool(line[0] == 't')
	case ',':
		n, _ := m.toNumber(lua.LString(line))
		return m.wrap(lua.LString("double"), lua.LNumber(n))
	}
	n, _ := protocol.ParseInt(string(line))
	switch {
	case kind == ':':
		return lua.LNumber(n)
	case n < 0:
		return lua.LFalse
	case kind == '$' || kind == '=':
		text := lua.LString(in.Buf[:n])
		in.Buf = in.Buf[n+2:]
		return text
	case kind == '*':
		t := m.newTable(int(n))
		for range n {
			t.array = append(t.array, m.readReply())
		}
		return t
	}
	t := m.newTable(0)
	if kind == '~' {
		for range n {
			m.set(t, m.readReply(), lua.LTrue)
		}
		return m.wrap(lua.LString("set"), t)
	}
	for range n {
		key := m.readReply()
		m.set(t, key, m.readReply())
	}
	return m.wrap(lua.LString("map"), t)
}

// reserve stops the run unless the reply has room for size more bytes.
func (m *machine) reserve(size int) {
	if len(m.out.Buf)-m.replyStart+size > keyspace.MaxReplyBytes {
		m.stop(errReplySize)
	}
	m.spend(2 + size/bytesPerStep)
}

// writeReply converts a Lua value to a reply.
func (m *machine) writeReply(v value, depth int) {
	switch v := v.(type) {
	case lua.LNumber:
		m.out.Integer(truncate(float64(v)))
	case lua.LString:
		m.reserve(len(v))
		m.out.Bulk(string(v))
	case lua.LBool:
		switch {
		case m.hostOut.RESP3 && m.out.RESP3:
			m.out.Raw("#" + v.String()[:1] + "\r\n")
		case m.hostOut.RESP3 || bool(v):
			m.out.Flag(bool(v))
		default:
			m.out.Null()
		}
	case *table:
		if depth == maxNesting {
			m.stop(errReplyDepth)
		}
		if len(v.entries) == 0 || (!m.writeScalar(v) && !m.writeCollection(v, depth+1)) {
			m.writeArray(v.array, depth+1)
		}
	default:
		m.out.Null()
	}
	m.reserve(0)
}

func (m *machine) writeArray(items []value, depth int) {
	if end := slices.Index(items, lua.LNil); end >= 0 {
		items = items[:end]
	}
	m.spend(len(items))
	m.out.Array(len(items))
	for _, item := range items {
		m.writeReply(item, depth)
	}
}

var oneLine = strings.NewReplacer("\r", " ", "\n", " ")

// replyText returns a field that is a string, after checking that the reply has room for it.
func (m *machine) replyText(t *table, name string) (string, bool) {
	text, ok := t.field(name).(lua.LString)
	m.reserve(len(text))
	return string(text), ok
}

// writeScalar writes a table such as {ok = "OK"}, and reports whether t is one.
func (m *machine) writeScalar(t *table) bool {
	if text, ok := m.replyText(t, "err"); ok {
		m.out.Fail(protocol.Failure(strings.TrimRight(clipError(text), "\r\n")))
		return true
	}
	if text, ok := m.replyText(t, "ok"); ok {
		m.out.Raw("+" + oneLine.Replace(cString(text)) + "\r\n")
		return true
	}
	if n, ok := t.field("double").(lua.LNumber); ok {
		m.out.Double(float64(n))
		return true
	}
	if text, ok := m.replyText(t, "big_number"); ok {
		text = oneLine.Replace(text)
		if m.out.RESP3 {
			m.out.Raw("(" + text + "\r\n")
		} else {
			m.out.Bulk(text)
		}
		return true
	}
	verbatim, ok := t.field("verbatim_string").(*table)
	return ok && m.writeVerbatim(verbatim)
}

func (m *machine) writeVerbatim(t *table) bool {
	format, hasFormat := m.replyText(t, "format")
	text, hasText := m.replyText(t, "string")
	if !hasFormat || !hasText {
		return false
	}
	if m.out.RESP3 {
		m.out.Raw(fmt.Sprintf("=%d\r\n%s:%s\r\n", len("txt:")+len(text), (cString(format) + "   ")[:3], text))
	} else {
		m.out.Bulk(text)
	}
	return true
}

// writeCollection writes {map = ...} or {set = ...}, and reports whether t is one of them.
func (m *machine) writeCollection(t *table, depth int) bool {
	members, isMap := t.field("map").(*table)
	if !isMap {
		members, _ = t.field("set").(*table)
		if members == nil {
			return false
		}
	}
	count := 0
	for range m.pairs(members, 0) {
		count++
	}
	switch {
	case isMap:
		m.out.Pairs(count)
	case m.out.RESP3:
		m.out.Raw(fmt.Sprintf("~%d\r\n", count))
	default:
		m.out.Array(count)
	}
	for key, v := range m.pairs(members, 0) {
		m.writeReply(key, depth)
		if isMap {
			m.writeReply(v, depth)
		}
	}
	return true
}
