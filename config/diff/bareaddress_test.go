package diff

import (
	"testing"

	"github.com/murmurate/murmurate/policy"
)

func TestAddingIPMayMoveChecksThatGiveAnAddress(t *testing.T) {
	t.Parallel()
	keyed := func(entries []string) Outline {
		return outlineOf(t, func(p *policy.Policy) {
			p.Key = entries
			p.Protect = true
		})
	}
	for _, c := range []struct {
		before, after []string
		want          int
	}{
		{[]string{"attr:c"}, []string{"attr:c | ip"}, 1},
		{[]string{"attr:c"}, []string{"lower(attr:c) | attr:d | ip/24"}, 1},
		{[]string{"attr:c"}, []string{"attr:c | attr:d"}, 0},
		{[]string{"attr:c | ip"}, []string{"attr:c | ip"}, 0},
		{[]string{"attr:c", "method"}, []string{"attr:c | ip", "method"}, 0}, // a value alone is no key of it
	} {
		losses := Compare(keyed(c.before), keyed(c.after)).Losses
		if len(losses) != c.want || (c.want > 0 && (!losses[0].Possible || losses[0].Protected)) {
			t.Errorf("%q to %q: got %+v, want %d possible losses", c.before, c.after, losses, c.want)
		}
	}
}
