package quantity

import (
	"fmt"
	"math/big"
	"strings"

	"github.com/murmurate/murmurate/policy/internal/usertext"
)

// maxPriceDecimals bounds the length of a price in a receipt.
const maxPriceDecimals = 40

// ParsePrice returns a price in millionths of currency.
func ParsePrice(written, currency string) (*big.Rat, error) {
	millionths, err := parseMoney(written, currency)
	if err != nil {
		return nil, err
	}
	decimals, _ := millionths.FloatPrec()
	if decimals+AmountDecimals > maxPriceDecimals {
		return nil, fmt.Errorf("must have at most %d decimal places, got %q", maxPriceDecimals, usertext.Clip(written))
	}
	return millionths, nil
}

// FormatPrice returns a price that is finer than a millionth as a decimal.
func FormatPrice(millionths *big.Rat) string {
	price := new(big.Rat).Quo(millionths, big.NewRat(Million, 1))
	return strings.TrimRight(price.FloatString(maxPriceDecimals), "0")
}
