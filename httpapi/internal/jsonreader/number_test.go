package jsonreader

import (
	"errors"
	"math/big"
	"strconv"
	"testing"

	"pgregory.net/rapid"
)

func TestNumbersAreReadExactly(t *testing.T) {
	t.Parallel()
	read := func(text string) (int64, error) {
		n, _, err := (&Reader{data: []byte(text)}).Number("n")
		return n, err
	}
	rapid.Check(t, func(t *rapid.T) {
		text := rapid.StringMatching(`-?(0|[1-9][0-9]{0,20})(\.[0-9]{0,3}0{1,20})?([eE][+-]?[012]?[0-9])?`).Draw(t, "number")
		want, _ := new(big.Rat).SetString(text)
		fits := want.IsInt() && want.Num().IsInt64()
		if got, err := read(text); (err == nil) != fits || (err == nil && got != want.Num().Int64()) {
			t.Fatalf("%s: got %d, %v, want %v", text, got, err, want)
		}
	})
	for text, tooLarge := range map[string]bool{"1e99999999999999999999": true, "1e-99999999999999999999": false, "1.00000000000000000001": false} {
		if _, err := read(text); err == nil || errors.Is(err, strconv.ErrRange) != tooLarge {
			t.Errorf("%s: %v", text, err)
		}
	}
}
