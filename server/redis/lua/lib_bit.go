package lua

import (
	"fmt"
	"math"
	"math/bits"
	"strings"

	lua "github.com/yuin/gopher-lua"
)

func bitLibrary() library {
	unary := func(f func(uint32) uint32) value {
		return function(func(m *machine) value { return lua.LNumber(int32(f(m.bitsArg(1)))) })
	}
	shift := func(f func(uint32, int) uint32) value {
		return function(func(m *machine) value { return lua.LNumber(int32(f(m.bitsArg(1), int(m.bitsArg(2)%32)))) })
	}
	fold := func(f func(a, b uint32) uint32) value {
		return function(func(m *machine) value {
			result := m.bitsArg(1)
			for i := m.argCount(); i > 1; i-- {
				result = f(result, m.bitsArg(i))
			}
			return lua.LNumber(int32(result))
		})
	}
	return library{
		"tobit":   unary(func(a uint32) uint32 { return a }),
		"bnot":    unary(func(a uint32) uint32 { return ^a }),
		"bswap":   unary(bits.ReverseBytes32),
		"band":    fold(func(a, b uint32) uint32 { return a & b }),
		"bor":     fold(func(a, b uint32) uint32 { return a | b }),
		"bxor":    fold(func(a, b uint32) uint32 { return a ^ b }),
		"lshift":  shift(func(a uint32, n int) uint32 { return a << n }),
		"rshift":  shift(func(a uint32, n int) uint32 { return a >> n }),
		"arshift": shift(func(a uint32, n int) uint32 { return uint32(int32(a) >> n) }),
		"rol":     shift(bits.RotateLeft32),
		"ror":     shift(func(a uint32, n int) uint32 { return bits.RotateLeft32(a, -n) }),
		"tohex":   function(bitToHex),
	}
}

// bitsArg rounds an argument to 32 bits. The addition moves its whole part to the mantissa's low end.
func (m *machine) bitsArg(i int) uint32 {
	return uint32(math.Float64bits(m.numberArg(i) + (1<<52 + 1<<51)))
}

func bitToHex(m *machine) value {
	m.spend(numberSteps)
	digits := fmt.Sprintf("%08x", m.bitsArg(1))
	count := int64(8)
	if m.argCount() > 1 {
		count = int64(int32(m.bitsArg(2)))
	}
	if count < 0 {
		digits = strings.ToUpper(digits)
		count = -count
	}
	return lua.LString(digits[8-min(count, 8):])
}
