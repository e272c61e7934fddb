package protocol

import (
	"math"
	"math/big"
	"math/bits"
	"strconv"
	"sync"
)

// Double writes f, which RESP2 sends as a string.
func (w *Writer) Double(f float64) {
	if w.RESP3 {
		w.Buf = append(AppendDouble(append(w.Buf, ','), f), '\r', '\n')
		return
	}
	var text [32]byte
	w.Bulk(string(AppendDouble(text[:0], f)))
}

// AppendDouble appends f as Redis formats a score.
func AppendDouble(b []byte, f float64) []byte {
	if math.IsNaN(f) {
		return append(b, "nan"...)
	}
	if math.Signbit(f) {
		b = append(b, '-')
		f = -f
	}
	if math.IsInf(f, 0) {
		return append(b, "inf"...)
	}
	if f <= 1<<62 && f == math.Trunc(f) {
		return strconv.AppendInt(b, int64(f), 10)
	}

	const zeros = "0000000"
	n, scale := grisu2(f)
	digits := strconv.AppendUint(make([]byte, 0, 20), n, 10)
	point := len(digits) + scale
	if 0 <= scale && scale <= len(zeros) {
		return append(append(b, digits...), zeros[:scale]...)
	}
	if scale < 0 && (scale >= -6 || (-2 <= point && point <= 4)) {
		if point <= 0 {
			return append(append(append(b, "0."...), zeros[:-point]...), digits...)
		}
		return append(append(append(b, digits[:point]...), '.'), digits[point:]...)
	}
	b = append(b, digits[0])
	if len(digits) > 1 {
		b = append(append(b, '.'), digits[1:]...)
	}
	b = append(b, 'e')
	if point > 0 {
		b = append(b, '+')
	}
	return strconv.AppendInt(b, int64(point-1), 10)
}

// grisu2 returns a decimal, n × 10^scale, that reads back as the positive number f. Redis uses
// this algorithm of Florian Loitsch's. Its digits are not always the shortest, as strconv's are.
func grisu2(f float64) (n uint64, scale int) {
	_, exp := math.Frexp(f)
	exp = max(exp-53, -1074)
	mantissa := uint64(math.Ldexp(f, -exp))
	shift := bits.LeadingZeros64(mantissa)
	mantissa <<= shift
	exp -= shift

	// Numbers that are less than halfway to a neighbor of f read back as f.
	above := uint64(1) << (shift - 1)
	below := above
	if mantissa == 1<<63 && f >= 0x1p-1022 {
		below /= 2
	}
	p := powerFor(exp)
	high := p.times(mantissa+above) - 1
	width := high - p.times(mantissa-below) - 1
	target := high - p.times(mantissa)

	// Cut high, a fixed-point number, to the fewest digits that lose no more than width.
	unit := uint64(1) << -(exp + p.binary + 64)
	n = high / unit
	lost := high % unit
	scale = -p.decimal
	for lost > width {
		lost *= 10
		width *= 10
		target *= 10
		n = n*10 + lost/unit
		lost %= unit
		scale--
	}
	for scale >= -p.decimal && lost+n%10*unit <= width {
		lost += (n % 10) * unit
		n /= 10
		unit *= 10
		scale++
	}
	// Lower the last digit while that comes closer to f.
	for lost < target && width-lost >= unit && target-lost > unit/2 {
		n--
		lost += unit
	}
	return n, scale
}

// power is 10^decimal, rounded to mantissa × 2^binary.
type power struct {
	mantissa        uint64
	binary, decimal int
}

// times returns the rounded high half of n × p.mantissa.
func (p power) times(n uint64) uint64 {
	hi, lo := bits.Mul64(n, p.mantissa)
	return hi + lo>>63
}

const firstPower, powerStep = -348, 8

var powers = sync.OnceValue(func() (list []power) {
	for decimal := firstPower; decimal < -firstPower; decimal += powerStep {
		f, _ := new(big.Float).SetPrec(64).SetString("1e" + strconv.Itoa(decimal))
		binary := f.MantExp(f) - 64
		mantissa, _ := f.SetMantExp(f, 64).Uint64()
		list = append(list, power{mantissa, binary, decimal})
	}
	return list
})

// powerFor returns the least power that leaves a multiple of 2^exp with at most 60 fraction bits.
func powerFor(exp int) power {
	list := powers()
	i := (int(float64(-exp-87)*(math.Ln2/math.Ln10)) - firstPower) / powerStep
	for exp+list[i].binary+64 < -60 {
		i++
	}
	return list[i]
}
