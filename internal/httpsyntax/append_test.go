package httpsyntax

import (
	"encoding/json"
	"math"
	"strconv"
	"testing"
)

func TestAStringIsQuotedAsByEncodingJSON(t *testing.T) {
	t.Parallel()
	for c := range 256 {
		one := string([]byte{byte(c)})
		for _, s := range []string{one, `"a";r=` + one, one + `""b`} {
			want, _ := json.Marshal(s)
			if got := AppendString([]byte("["), "1,", s); string(got) != "[1,"+string(want) {
				t.Errorf("%q: got %s", s, got)
			}
		}
	}
}

func TestANumberIsWrittenAsByStrconv(t *testing.T) {
	t.Parallel()
	for _, middle := range []int64{0, 1e4, 1e5, 1e6, 1e9, 1e12, 1e15, 1e18, math.MaxInt64} {
		for offset := int64(-1100); offset <= 1100; offset++ {
			v := middle + offset // the last ones wrap around to math.MinInt64
			if got := AppendDecimal([]byte("="), v); string(got) != "="+strconv.FormatInt(v, 10) {
				t.Fatalf("%d: got %s", v, got)
			}
		}
	}
}
