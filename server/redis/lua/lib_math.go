package lua

import (
	"math"
	"math/big"
	"math/rand/v2"

	lua "github.com/yuin/gopher-lua"
)

func mathLibrary() library {
	const radiansPerDegree = math.Pi / 180
	l := library{
		"huge":  lua.LNumber(math.Inf(1)),
		"pi":    lua.LNumber(math.Pi),
		"atan2": function(func(m *machine) value { return lua.LNumber(math.Atan2(m.numberPair())) }),
		"fmod":  function(mathRemainder),
		"mod":   function(mathRemainder),
		"pow":   function(func(m *machine) value { return lua.LNumber(m.power(m.numberPair())) }),
		"ldexp": function(func(m *machine) value {
			fraction, exponent := m.numberPair()
			return lua.LNumber(math.Ldexp(fraction, int(int32(truncate(exponent)))))
		}),
		"frexp": builtin(func(m *machine) int {
			fraction, exponent := math.Frexp(m.numberArg(1))
			return m.push(lua.LNumber(fraction), lua.LNumber(exponent))
		}),
		"modf": builtin(func(m *machine) int {
			whole, fraction := math.Modf(m.numberArg(1))
			if math.IsInf(whole, 0) {
				fraction = math.Copysign(0, whole)
			}
			return m.push(lua.LNumber(whole), lua.LNumber(fraction))
		}),
		"max":    extreme(func(a, b float64) bool { return a > b }),
		"min":    extreme(func(a, b float64) bool { return a < b }),
		"random": function(mathRandom),
		"randomseed": builtin(func(m *machine) int {
			m.random = uint64(truncate(m.numberArg(1)))<<16 | 0x330E // POSIX srand48
			m.seeded = true
			return 0
		}),
	}
	for name, f := range map[string]func(float64) float64{
		"abs": math.Abs, "ceil": math.Ceil, "floor": math.Floor, "sqrt": math.Sqrt,
		"exp": math.Exp, "log": math.Log, "log10": log10,
		"sin": math.Sin, "cos": math.Cos, "tan": math.Tan,
		"asin": math.Asin, "acos": math.Acos, "atan": math.Atan,
		"sinh": math.Sinh, "cosh": math.Cosh, "tanh": math.Tanh,
		"deg": func(n float64) float64 { return n / radiansPerDegree },
		"rad": func(n float64) float64 { return n * radiansPerDegree },
	} {
		l[name] = function(func(m *machine) value { return lua.LNumber(f(m.numberArg(1))) })
	}
	return l
}

// numberPair returns two arguments. Like Redis, it checks the second one first.
func (m *machine) numberPair() (a, b float64) {
	b = m.numberArg(2)
	return m.numberArg(1), b
}

func extreme(better func(a, b float64) bool) value {
	return function(func(m *machine) value {
		best := m.numberArg(1)
		for i := 2; i <= m.argCount(); i++ {
			if n := m.numberArg(i); better(n, best) {
				best = n
			}
		}
		return lua.LNumber(best)
	})
}

// log10 is exact for powers of ten, which math.Log10 is not.
func log10(n float64) float64 {
	result := math.Log10(n)
	if whole := math.Round(result); isFinite(whole) && math.Pow10(int(whole)) == n {
		return whole
	}
	return result
}

// power rounds a whole power once, as C does. math.Pow rounds after each multiplication.
func (m *machine) power(base, exponent float64) float64 {
	m.spend(numberSteps)
	result := math.Pow(base, exponent)
	exact := base == math.Trunc(base) && exponent >= 0 && math.Abs(result) < 1<<53
	if exact || result == 0 || !isFinite(result) || exponent != math.Trunc(exponent) || math.Abs(exponent) > 1<<30 {
		return result
	}
	const precision = 128
	product := big.NewFloat(1).SetPrec(precision)
	square := big.NewFloat(base).SetPrec(precision)
	for n := int(math.Abs(exponent)); n > 0; n /= 2 {
		m.spend(20)
		if n%2 == 1 {
			product.Mul(product, square)
		}
		square.Mul(square, square)
	}
	if exponent < 0 {
		product.Quo(big.NewFloat(1), product)
	}
	result, _ = product.Float64()
	return result
}

func mathRemainder(m *machine) value {
	a, b := m.numberPair()
	_, high := math.Frexp(a)
	_, low := math.Frexp(b)
	m.spend(max(high-low, 0)) // math.Mod finds the quotient bit by bit
	return lua.LNumber(math.Mod(a, b))
}

// mathRandom uses POSIX lrand48, so that a seed gives the same numbers as in Redis.
func mathRandom(m *machine) value {
	if !m.seeded {
		m.random = rand.Uint64() //nolint:gosec // math.random is not for secrets
		m.seeded = true
	}
	m.random = (m.random*0x5DEECE66D + 0xB) % (1 << 48)
	fraction := float64((m.random>>17)%math.MaxInt32) / math.MaxInt32
	bound := func(i int) float64 { return float64(int32(truncate(m.numberArg(i)))) }
	var low, high float64
	switch m.argCount() {
	case 0:
		return lua.LNumber(fraction)
	case 1:
		low = 1
		high = bound(1)
	case 2:
		low = bound(1)
		high = bound(2)
	default:
		m.fail("wrong number of arguments")
	}
	m.checkArg(low <= high, m.argCount(), "interval is empty")
	return lua.LNumber(math.Floor(fraction*(high-low+1)) + low)
}
