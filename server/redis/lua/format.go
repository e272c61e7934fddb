package lua

import (
	"fmt"
	"math"
	"strconv"
	"strings"

	lua "github.com/yuin/gopher-lua"

	"github.com/murmurate/murmurate/server/redis/internal/protocol"
)

// directive is a conversion of C's printf.
type directive struct {
	flags     string
	width     int
	precision int // -1 if absent
	verb      byte
}

var luaQuoter = strings.NewReplacer(`"`, `\"`, `\`, `\\`, "\n", "\\\n", "\r", `\r`, "\x00", `\000`)

func stringFormat(m *machine) value {
	var b strings.Builder
	format := m.textArg(1)
	arg := 1
	for {
		literal, rest, found := strings.Cut(format, "%")
		m.write(&b, literal)
		if !found {
			return lua.LString(b.String())
		}
		format, found = strings.CutPrefix(rest, "%")
		if found {
			m.write(&b, "%")
			continue
		}
		arg++
		m.checkArg(arg <= m.argCount(), arg, "no value")
		var d directive
		d, format = m.cutDirective(rest)
		m.write(&b, m.formatArg(d, arg))
	}
}

func (m *machine) cutDirective(s string) (d directive, rest string) {
	rest = strings.TrimLeft(s, "-+ #0")
	d = directive{flags: s[:len(s)-len(rest)], precision: -1}
	m.spend(2*numberSteps + len(d.flags))
	if len(d.flags) > 5 {
		m.fail("invalid format (repeated flags)")
	}
	d.width, rest = cutDigits(rest, 2)
	if byteAt(rest, 0) == '.' {
		d.precision, rest = cutDigits(rest[1:], 2)
	}
	d.verb = byteAt(rest, 0)
	if isDigit(d.verb) {
		m.fail("invalid format (width or precision too long)")
	}
	return d, rest[min(1, len(rest)):]
}

// cutDigits reads a number of at most limit digits, which is 0 if there are none.
func cutDigits(s string, limit int) (n int, rest string) {
	for ; limit > 0 && isDigit(byteAt(s, 0)); limit-- {
		n = n*10 + int(s[0]-'0')
		s = s[1:]
	}
	return n, s
}

func (m *machine) formatArg(d directive, arg int) string {
	switch d.verb {
	case 'c':
		return cString(d.pad("", string([]byte{byte(truncate(m.numberArg(arg)))}), false))
	case 'd', 'i':
		n := truncate(m.numberArg(arg))
		return d.integer(d.sign(n < 0), uint64(max(n, -n)), 10)
	case 'o':
		return d.integer("", truncateUnsigned(m.numberArg(arg)), 8)
	case 'u':
		return d.integer("", truncateUnsigned(m.numberArg(arg)), 10)
	case 'x':
		return d.integer("", truncateUnsigned(m.numberArg(arg)), 16)
	case 'e', 'f', 'g':
		n := m.numberArg(arg)
		_, exponent := math.Frexp(n)
		m.spend(d.precision + max(exponent, -exponent)) // strconv may compute every digit
		return d.float(n)
	case 'X', 'E', 'G':
		d.verb = protocol.Lower(d.verb)
		return strings.ToUpper(m.formatArg(d, arg))
	case 'q':
		s := m.textArg(arg)
		m.allocate(8 * len(s))
		return `"` + luaQuoter.Replace(s) + `"`
	case 's':
		s := m.textArg(arg)
		if d.precision >= 0 {
			s = s[:min(len(s), d.precision)]
		} else if len(s) >= 100 { // Lua does not pass a long string to printf
			return s
		}
		return d.pad("", cString(s), false)
	}
	m.fail("invalid option '%%%s' to 'format'", cString(string([]byte{d.verb})))
	return ""
}

func (d directive) has(flag string) bool { return strings.Contains(d.flags, flag) }

func (d directive) sign(negative bool) string {
	switch {
	case negative:
		return "-"
	case d.has("+"):
		return "+"
	case d.has(" "):
		return " "
	}
	return ""
}

func (d directive) pad(prefix, body string, allowZeros bool) string {
	missing := max(d.width-len(prefix)-len(body), 0)
	switch {
	case d.has("-"):
		return prefix + body + strings.Repeat(" ", missing)
	case d.has("0") && allowZeros:
		return prefix + strings.Repeat("0", missing) + body
	}
	return strings.Repeat(" ", missing) + prefix + body
}

func (d directive) integer(prefix string, n uint64, base int) string {
	digits := ""
	if n != 0 || d.precision != 0 {
		digits = strconv.FormatUint(n, base)
	}
	digits = strings.Repeat("0", max(d.precision-len(digits), 0)) + digits
	if d.has("#") && base == 16 && n != 0 {
		prefix = "0x"
	} else if d.has("#") && base == 8 && byteAt(digits, 0) != '0' {
		prefix = "0"
	}
	return d.pad(prefix, digits, d.precision < 0)
}

func (d directive) float(n float64) string {
	sign := d.sign(math.Signbit(n))
	size := math.Abs(n)
	if d.precision < 0 {
		d.precision = 6
	}
	switch {
	case !isFinite(n):
		return d.pad(sign, formatNumber(size), false)
	case d.has("#"):
		return d.pad(sign, fmt.Sprintf("%#.*"+string(d.verb), d.precision, size), true)
	}
	return d.pad(sign, strconv.FormatFloat(size, d.verb, d.precision, 64), true)
}
