package quantity

import (
	"fmt"
	"math/big"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"github.com/murmurate/murmurate/policy/internal/usertext"
)

// currencySigns maps a sign, in lower case, to the currencies that it stands for, the likeliest first.
var currencySigns = map[string]string{
	"$": "usd ars aud bbd bmd bnd bsd bzd cad clp cop cup dop fjd gyd hkd jmd kyd lrd mxn nad nzd sbd sgd srd ttd twd uyu xcd",
	"£": "gbp egp fkp gip shp ssp syp",
	"¥": "jpy cny", "￥": "jpy cny",
	"€": "eur", "₹": "inr", "₩": "krw kpw", "₽": "rub", "₺": "try", "₪": "ils",
	"₫": "vnd", "₴": "uah", "₦": "ngn", "₱": "php", "฿": "thb", "zł": "pln", "kč": "czk",
	"us$": "usd", "a$": "aud", "au$": "aud", "c$": "cad nio", "ca$": "cad", "hk$": "hkd",
	"mx$": "mxn", "nt$": "twd", "nz$": "nzd", "r$": "brl", "s$": "sgd",
}

// pointCurrencies are written with a decimal point wherever their sign comes first, so the comma in
// $1,000 separates thousands.
var pointCurrencies = strings.Fields("usd gbp jpy cny inr aud cad nzd hkd sgd krw")

// AnyCurrency agrees with every sign. It is for checking syntax before the unit is known.
const AnyCurrency = "*"

// signCurrencies returns the currencies that a sign or an ISO 4217 code can stand for.
func signCurrencies(sign string) []string {
	sign = strings.ToLower(sign)
	if currencies[sign] {
		return []string{sign}
	}
	return strings.Fields(currencySigns[sign])
}

// CutSign splits a currency sign or code off either end of s. sign is empty if there is none.
func CutSign(s string) (number, sign string) {
	inSign := func(r rune) bool { return unicode.IsLetter(r) || unicode.Is(unicode.Sc, r) }
	s = strings.TrimSpace(s)
	number = strings.TrimLeftFunc(s, inSign)
	sign = strings.TrimSuffix(s, number)
	if sign == "" {
		number = strings.TrimRightFunc(s, inSign)
		sign = strings.TrimPrefix(s, number)
	}
	if len(signCurrencies(sign)) == 0 {
		return s, ""
	}
	return strings.TrimSpace(number), sign
}

// withoutSign returns the number in s. A sign must agree with currency, which is empty if the
// number is not money.
func withoutSign(s, currency string) (string, error) {
	s = strings.TrimSpace(s)
	number, sign := CutSign(s)
	if sign == "" {
		return number, nil
	}
	meant := signCurrencies(sign)
	switch {
	case currency == AnyCurrency && decimalComma.MatchString(number) && slices.ContainsFunc(meant, mayUseComma):
		// $99,50 is valid in pesos, so only the unit can rule it out.
		return withDecimalPoint(number)
	case currency == AnyCurrency:
		currency = meant[0]
	case currency == "":
		return "", fmt.Errorf("%q is money, but the unit is not a currency: set the unit to one, such as %s, or remove %s", usertext.Clip(s), meant[0], sign)
	case !slices.Contains(meant, currency):
		return "", fmt.Errorf("%q is not in %s: write the amount in that currency, or change the unit to %s", usertext.Clip(s), usertext.Clip(currency), meant[0])
	}
	if mayUseComma(currency) {
		return withDecimalPoint(number)
	}
	symbolFirst := strings.HasPrefix(s, sign) && !strings.EqualFold(sign, currency)
	if symbolFirst && oneComma.MatchString(number) {
		return separators.Replace(number), nil
	}
	return number, nil
}

// mayUseComma reports whether amounts of a currency may be written with a decimal comma.
func mayUseComma(currency string) bool { return !slices.Contains(pointCurrencies, currency) }

// decimalComma matches a number whose comma cannot separate thousands, such as 99,50 or 0,125.
var decimalComma = regexp.MustCompile(`^(0,\d+|[1-9]\d*,\d{1,2})$`)

// withDecimalPoint rewrites a number that may have a decimal comma. It refuses one such as 2.499,
// whose point may then separate thousands.
func withDecimalPoint(number string) (string, error) {
	pointed := strings.Replace(number, ",", ".", 1)
	switch {
	case decimalComma.MatchString(number):
		return pointed, nil
	case oneSeparator.MatchString(number):
		// Suggest two or four decimal places, because three would be refused again.
		asFraction, shortened := strings.CutSuffix(pointed, "0")
		if !shortened {
			asFraction += "0"
		}
		return "", fmt.Errorf("%q has an ambiguous separator: write %s or %s", number, asFraction, separators.Replace(number))
	}
	return number, nil
}

// parseMoney is ParseMillionths for a decimal that may have a symbol of currency.
func parseMoney(s, currency string) (*big.Rat, error) {
	number, err := withoutSign(s, currency)
	if err != nil {
		return nil, err
	}
	return ParseMillionths(number)
}
