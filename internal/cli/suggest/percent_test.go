package suggest

import "testing"

func TestParsePercentages(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ text, spare, headroom string }{ // empty: refused
		{"99", "99%", "99%"}, {"99.9%", "99.9%", "99.9%"}, {" 100 % ", "100%", "100%"}, {"99.999999", "99.999999%", "99.999999%"},
		{"0", "", "0%"}, {"0%", "", "0%"}, {"0.99", "", ""}, {".5%", "0.5%", "0.5%"}, {"1", "", ""}, {"1.5", "1.5%", ""},
		{"100.1", "", "100.1%"}, {"10001%", "", ""}, {"-5", "", ""}, {"", "", ""}, {"%", "", ""}, {"NaN", "", ""},
		{"1e2", "", ""}, {"2x", "", ""}, {"99,9", "", ""}, {"99.9999999", "", ""}, {"99999999999999999999", "", ""},
	} {
		text := func(p Percent, err error) string {
			if err != nil {
				return ""
			}
			return p.String()
		}
		if spare, headroom := text(ParseSpare(c.text)), text(ParseHeadroom(c.text)); spare != c.spare || headroom != c.headroom {
			t.Errorf("%q is %q to spare and %q of headroom, want %q and %q", c.text, spare, headroom, c.spare, c.headroom)
		}
	}
}

func TestRestIsExact(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		spare   Percent
		n, want int
	}{{99e6, 99, 0}, {99e6, 100, 1}, {99e6, 1753, 17}, {99.9e6, 1000, 1}, {99.9e6, 999, 0}, {whole, 1e9, 0}, {1, 10, 9}} {
		if got := c.spare.rest(c.n); got != c.want {
			t.Errorf("sparing %v of %d leaves %d, want %d", c.spare, c.n, got, c.want)
		}
	}
}
