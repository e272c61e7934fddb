package suggest

import (
	"errors"
	"math/big"
	"regexp"
	"strconv"
	"strings"
)

// Percent is a percentage in millionths of a percent, so that shares of a count are exact.
type Percent int64

const (
	onePercent Percent = 1_000_000
	whole              = 100 * onePercent

	maxHeadroom = 100 * whole
)

var decimal = regexp.MustCompile(`^(\d{1,6}(\.\d{0,6})?|\.\d{1,6})$`)

// parsePercent parses a decimal number with an optional percent sign.
func parsePercent(s string) (p Percent, marked, ok bool) {
	s, marked = strings.CutSuffix(strings.TrimSpace(s), "%")
	s = strings.TrimSpace(s)
	if !decimal.MatchString(s) {
		return 0, false, false
	}
	units, fraction, _ := strings.Cut(s, ".")
	n, err := strconv.ParseInt(units+(fraction + "000000")[:6], 10, 64)
	return Percent(n), marked, err == nil
}

// ParseSpare parses a percentage of clients, such as "99" or "99.9%".
func ParseSpare(s string) (Percent, error) {
	p, marked, ok := parsePercent(s)
	switch {
	case !ok || p == 0 || p > whole:
		return 0, errors.New("must be a percentage above 0 and at most 100, with at most six decimals, such as 99 or 99.9")
	case !marked && p <= onePercent:
		return 0, errors.New("is ambiguous: write " + (100 * p).String() + " or " + p.String())
	}
	return p, nil
}

// ParseHeadroom parses a margin, such as "20%". A small number needs its percent sign,
// because it could be meant as a fraction or a factor.
func ParseHeadroom(s string) (Percent, error) {
	p, marked, ok := parsePercent(s)
	switch {
	case !ok || p > maxHeadroom:
		return 0, errors.New("must be a percentage from 0 to 10000%, such as 20%")
	case !marked && p > 0 && p < 5*onePercent:
		return 0, errors.New("is ambiguous: add a percent sign, as in 20% for a fifth more or 100% for twice as much")
	}
	return p, nil
}

// MarshalJSON writes the percentage as a number.
func (p Percent) MarshalJSON() ([]byte, error) {
	return strconv.AppendFloat(nil, float64(p)/float64(onePercent), 'f', -1, 64), nil
}

func (p Percent) String() string {
	number, _ := p.MarshalJSON() // never fails
	return string(number) + "%"
}

// of returns p of n, rounded up.
func (p Percent) of(n int64) int64 {
	product := new(big.Int).Mul(big.NewInt(n), big.NewInt(int64(p)))
	return product.Add(product, big.NewInt(int64(whole-1))).Quo(product, big.NewInt(int64(whole))).Int64()
}

// rest returns what remains of n without p of it.
func (p Percent) rest(n int) int { return n - int(p.of(int64(n))) }
