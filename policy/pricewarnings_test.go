package policy

import (
	"fmt"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy/internal/quantity"
)

func TestPriceWarnings(t *testing.T) {
	type costs = map[string]Amount
	for _, c := range []struct {
		per  int64
		a, b costs
		want string
	}{
		{0, costs{"tin": 110_000}, nil, "a single unit of tin costs 0.11"},
		{1, costs{"tin": 110_000}, nil, ""},
		{0, costs{"images": 40_000, "requests": quantity.Million}, nil, ""}, // 40.00 buys 1,000 images
		{1, costs{"tin": 1}, costs{"tinn": 1}, `looks like "tin" of set "a"`},
		{1, costs{"hd": 1, "sd": 1}, costs{"sd": 1}, ""},
		{1, costs{"video_4k": 1}, costs{"video_8k": 1}, ""},
		{1, costs{"input_tokens": 1}, costs{"output_tokens": 1}, ""},
	} {
		p := Policy{
			Limits: []limiter.Limit{{Unit: limiter.Money, Count: 40 * quantity.Million}},
			Prices: Prices{Per: c.per, Sets: []PriceSet{{Name: "a", Costs: c.a}, {Name: "b", Costs: c.b}}},
		}
		got := append(p.missingPerWarnings(), p.Prices.spellingWarnings()...)
		if len(got) != min(len(c.want), 1) || !strings.Contains(fmt.Sprint(got), c.want) {
			t.Errorf("%+v: got %v, want %q", p.Prices, got, c.want)
		}
	}
}
