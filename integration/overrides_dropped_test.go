package integration

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// droppedBy returns the quoted names in the warnings of o.
func droppedBy(o policy.RuntimeOverride) string {
	names := regexp.MustCompile(`"\w*"`).FindAllString(strings.Join(o.Warnings, " "), -1)
	return strings.Join(names, " ")
}

func TestOverrideOfTheAllowanceWarnsOfDroppedCredits(t *testing.T) {
	const prepaid = `
- name: plan
  key: [attr:customer]
  limits:
    - {name: allowance, algorithm: quota, rate: 20/month, spill_to: credits}
    - {name: credits, algorithm: quota, rate: 0/lifetime, count_from: "attr:bought", max_count: 1M}
`
	runPlans(t, 1, prepaid, func(t *testing.T, c *planCluster) {
		allowance := policy.LimitSpec{Name: "allowance", Rate: "100/month"}
		overrideQuota(c.first(), "acme", policy.LimitSpec{Name: "credits", Rate: "500/lifetime"})
		wantValue(t, "dropped", droppedBy(overrideQuota(c.first(), "acme", allowance)), `"credits"`)

		// Credits that come with the request stay.
		wantValue(t, "dropped", droppedBy(overrideQuota(c.first(), "globex", allowance)), "")
		c.check(policy.Request{Policy: "plan", Attributes: customerWith("globex", "bought", "500"), Cost: 600}, true)
	})
}

func TestOverrideNamesTheLimitsThatItDrops(t *testing.T) {
	t.Parallel()
	const key = "192.0.2.1"
	burst := policy.Override{Limits: []limiter.Limit{burstOf(1)}}
	daily := policy.Override{Limits: []limiter.Limit{dayOf(2)}}
	both := policy.Override{Limits: []limiter.Limit{burstOf(3), dayOf(4)}}
	n := alone(t, burstAndDay(policy.Override{Key: key, Limits: daily.Limits}))
	for _, step := range []struct {
		name string
		o    policy.Override
		want string
	}{
		{"a layer on a configured override", layerOf(burst), ""},
		{"in place of a configured override", burst, `"day"`},
		{"the same limit again", burst, ""},
		{"more limits", both, ""},
		{"a layer", layerOf(burst), ""},
		{"on top of a layer", layerOf(daily), ""},
		{"a block in place of all", blocked, `"burst" "day"`},
		{"in place of a block", burst, ""},
	} {
		step.o.Replace = !step.o.Layer
		wantValue(t, step.name, droppedBy(override(t, n, key, step.o, time.Hour)), step.want)
	}
}
