package lua

import (
	"cmp"
	"fmt"
	"iter"
	"math"
	"math/bits"
	"strings"

	lua "github.com/yuin/gopher-lua"
)

func structLibrary() library {
	return library{"pack": function(structPack), "size": function(structSize), "unpack": builtin(structUnpack)}
}

// structField is an option of a struct format, with its size on x86-64.
type structField struct {
	kind      byte
	size      int
	alignment int
	bigEndian bool
}

var fieldSizes = map[byte]int{
	'b': 1, 'B': 1, 'h': 2, 'H': 2, 'i': 4, 'I': 4, 'l': 8, 'L': 8, 'T': 8,
	'f': 4, 'd': 8, 'x': 1, 'c': 1, 's': 0, '!': 8,
}

func (m *machine) structFields(format string) iter.Seq[structField] {
	return func(yield func(structField) bool) {
		f := structField{alignment: 1}
		for byteAt(format, 0) != 0 {
			m.spend(4)
			f.kind = format[0]
			format = format[1:]
			var known bool
			f.size, known = fieldSizes[f.kind]
			if strings.IndexByte("iIc!", f.kind) >= 0 && isDigit(byteAt(format, 0)) {
				f.size, format = cutDigits(format, 9)
			}
			switch {
			case f.kind == ' ':
			case f.kind == '<' || f.kind == '>':
				f.bigEndian = f.kind == '>'
			case f.kind == '!':
				f.alignment = f.size
				if bits.OnesCount(uint(f.size)) != 1 {
					m.fail("alignment %d is not a power of 2", f.size)
				}
			case !known:
				m.checkArg(false, 1, fmt.Sprintf("invalid format option '%c'", f.kind))
			case f.kind != 'c' && f.size > 32:
				m.fail("integral size %d is larger than limit of 32", f.size)
			case !yield(f):
				return
			}
		}
	}
}

// padding returns how many bytes align the field after offset.
func (f structField) padding(offset int) int {
	if f.size == 0 || f.kind == 'c' {
		return 0
	}
	unit := min(f.size, f.alignment)
	return (unit - offset&(unit-1)) & (unit - 1)
}

// shift returns the position in a number of the field's byte i.
func (f structField) shift(i int) int {
	if f.bigEndian {
		return 8 * (f.size - 1 - i)
	}
	return 8 * i
}

func (f structField) encode(n float64) string {
	word := truncateUnsigned(n)
	switch f.kind {
	case 'f':
		word = uint64(math.Float32bits(float32(n)))
	case 'd':
		word = math.Float64bits(n)
	}
	b := make([]byte, f.size)
	for i := range b {
		b[i] = byte(word >> f.shift(i))
	}
	return string(b)
}

func (f structField) decode(data string) lua.LNumber {
	var word uint64
	for i := range f.size {
		word |= uint64(data[i]) << f.shift(i)
	}
	switch f.kind {
	case 'f':
		return lua.LNumber(math.Float32frombits(uint32(word)))
	case 'd':
		return lua.LNumber(math.Float64frombits(word))
	case 'b', 'h', 'i', 'l':
		if sign := ^uint64(0) << ((8*f.size - 1) & 63); word&sign != 0 {
			word |= sign
		}
		return lua.LNumber(int64(word))
	}
	return lua.LNumber(word)
}

func structPack(m *machine) value {
	var b strings.Builder
	format := m.textArg(1)
	arg := 1
	m.push(lua.LNil) // Redis reports a missing argument as nil
	for f := range m.structFields(format) {
		m.write(&b, strings.Repeat("\x00", f.padding(b.Len())))
		switch f.kind {
		case 'x':
		case 'c', 's':
			arg++
			s := m.textArg(arg)
			m.checkArg(len(s) >= f.size, arg+1, "string too short") // Redis names the next argument
			m.write(&b, s[:cmp.Or(f.size, len(s))])
		default:
			arg++
			m.write(&b, f.encode(m.numberArg(arg)))
		}
		if f.kind == 'x' || f.kind == 's' {
			m.write(&b, "\x00")
		}
	}
	return lua.LString(b.String())
}

func structUnpack(m *machine) int {
	format := m.textArg(1)
	data := m.textArg(2)
	offset := m.intArgOr(3, 1) - 1
	m.checkArg(offset != -1, 3, "offset must be 1 or greater")
	count := 0
	for f := range m.structFields(format) {
		offset += f.padding(offset)
		if f.kind == 'c' && f.size == 0 { // the previous value is the size
			size, ok := m.toNumber(m.arg(-1))
			if !ok || count == 0 {
				m.fail("format 'c0' needs a previous size")
			}
			f.size = int(min(truncateUnsigned(size), math.MaxInt32))
			m.state.Pop(1)
			count--
		}
		m.checkArg(offset >= 0 && f.size <= len(data)-offset, 2, "data string too short")
		switch rest := data[offset:]; f.kind {
		case 'x':
		case 'c':
			count += m.push(lua.LString(rest[:f.size]))
		case 's':
			f.size = m.indexOf(rest, "\x00") + 1
			if f.size == 0 {
				m.fail("unfinished string in data")
			}
			count += m.push(lua.LString(rest[:f.size-1]))
		default:
			count += m.push(f.decode(rest))
		}
		offset += f.size
	}
	return count + m.push(lua.LNumber(offset+1))
}

func structSize(m *machine) value {
	size := 0
	for f := range m.structFields(m.textArg(1)) {
		m.checkArg(f.kind != 's', 1, "option 's' has no fixed size")
		m.checkArg(f.kind != 'c' || f.size > 0, 1, "option 'c0' has no fixed size")
		size += f.padding(size) + f.size
	}
	return lua.LNumber(size)
}
