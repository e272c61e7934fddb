package lua

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"strings"

	lua "github.com/yuin/gopher-lua"
)

func jsonLibrary() library {
	return library{"decode": function(jsonDecode), "encode": function(jsonEncode), "null": null{}}
}

// null is cjson.null.
type null struct{}

func (null) Type() lua.LValueType { return lua.LTUserData }
func (null) String() string       { return "userdata: (nil)" }

var jsonQuoter = func() *strings.Replacer {
	escapes := []string{`"`, `\"`, `\`, `\\`, "/", `\/`, "\b", `\b`, "\f", `\f`, "\n", `\n`, "\r", `\r`, "\t", `\t`, "\x7f", `\u007f`}
	for char := range ' ' {
		escapes = append(escapes, string(char), fmt.Sprintf(`\u%04x`, char))
	}
	return strings.NewReplacer(escapes...)
}()

func jsonEncode(m *machine) value {
	m.checkArg(m.argCount() == 1, 1, "expected 1 argument")
	var b strings.Builder
	m.writeJSON(&b, m.arg(1), 1)
	return lua.LString(b.String())
}

func (m *machine) failEncode(v value, reason string) {
	m.fail("Cannot serialise %s: %s", v.Type(), reason)
}

func (m *machine) writeJSON(b *strings.Builder, v value, depth int) {
	m.spend(numberSteps)
	switch v := v.(type) {
	case *lua.LNilType, null:
		m.write(b, "null")
	case lua.LBool:
		m.write(b, v.String())
	case lua.LNumber:
		if !isFinite(float64(v)) {
			m.failEncode(v, "must not be NaN or Inf")
		}
		m.write(b, formatNumber(float64(v)))
	case lua.LString:
		m.allocate(12 * len(v)) // two copies of the longest escapes
		m.write(b, `"`+jsonQuoter.Replace(string(v))+`"`)
	case *table:
		if depth > maxNesting {
			m.fail("Cannot serialise, excessive nesting (%d)", depth)
		}
		m.writeJSONTable(b, v, depth+1)
	default:
		m.failEncode(v, "type not supported")
	}
}

func (m *machine) writeJSONTable(b *strings.Builder, t *table, depth int) {
	if size := m.jsonArraySize(t); size > 0 {
		separator := "["
		for i := range size {
			m.write(b, separator)
			m.writeJSON(b, t.at(i+1), depth)
			separator = ","
		}
		m.write(b, "]")
		return
	}
	m.write(b, "{")
	separator := ""
	for key, v := range m.pairs(t, 0) {
		name, ok := m.toText(key)
		if !ok {
			m.failEncode(key, "table key must be a number or string")
		}
		m.write(b, separator)
		m.writeJSON(b, lua.LString(name), depth)
		m.write(b, ":")
		m.writeJSON(b, v, depth)
		separator = ","
	}
	m.write(b, "}")
}

// jsonArraySize returns the highest key if all the keys are positive integers, and otherwise 0.
func (m *machine) jsonArraySize(t *table) int {
	size := 0
	count := 0
	for key := range m.pairs(t, 0) {
		i := arrayIndex(key, math.MaxInt32)
		if i < 0 {
			return 0
		}
		size = max(size, i+1)
		count++
	}
	if size > max(10, 2*count) {
		m.failEncode(t, "excessively sparse array")
	}
	return size
}

func jsonDecode(m *machine) value {
	m.checkArg(m.argCount() == 1, 1, "expected 1 argument")
	text := m.textArg(1)
	m.allocate(1024 + 4*len(text))
	m.spend(len(text))
	decoder := json.NewDecoder(strings.NewReader(text))
	decoder.UseNumber()
	v := m.readJSON(decoder, 1)
	if _, err := decoder.Token(); !errors.Is(err, io.EOF) {
		m.fail("Expected the end but found more text")
	}
	return v
}

func (m *machine) jsonToken(decoder *json.Decoder) json.Token {
	m.spend(30)
	token, err := decoder.Token()
	if err != nil {
		m.fail("Expected value but found invalid token at character %d", decoder.InputOffset()+1)
	}
	return token
}

func (m *machine) readJSON(decoder *json.Decoder, depth int) value {
	switch token := m.jsonToken(decoder).(type) {
	case bool:
		return lua.LBool(token)
	case string:
		return lua.LString(token)
	case json.Number:
		n, _ := m.toNumber(lua.LString(token))
		return lua.LNumber(n)
	case json.Delim:
		if depth > maxNesting {
			m.fail("Found too many nested data structures (%d) at character %d", depth, decoder.InputOffset())
		}
		t := m.newTable(0)
		for decoder.More() {
			if first := m.readJSON(decoder, depth+1); token == '[' {
				m.extend(t, first)
			} else {
				m.set(t, first, m.readJSON(decoder, depth+1))
			}
		}
		m.jsonToken(decoder)
		return t
	}
	return null{}
}
