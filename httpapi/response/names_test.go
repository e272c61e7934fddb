package response

import (
	"slices"
	"testing"

	"github.com/murmurate/murmurate/policy"
)

func TestNoTwoNamesDifferOnlyInCase(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ limits, want []string }{
		{[]string{"a/burst", "b/daily"}, []string{"burst", "daily"}},
		{[]string{"a/burst", "b/Burst"}, []string{"a.burst", "b.Burst"}},
		{[]string{"a/burst", "a/Burst"}, []string{"a.burst", "a.Burst~2"}},
		{[]string{"api", "API", "Api"}, []string{"api", "API~2", "Api~3"}},
		{[]string{"a/x", "b/x", "c/A.x"}, []string{"a.x", "b.x", "A.x~2"}},
	} {
		var d policy.Decision
		for _, name := range c.limits {
			d.Limits = append(d.Limits, policy.LimitResult{Name: name})
		}
		var got []string
		for _, l := range MergeLimits(nil, &d) {
			got = append(got, l.name)
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%q are shown as %q, want %q", c.limits, got, c.want)
		}
	}
}
