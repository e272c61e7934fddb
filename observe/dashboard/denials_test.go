package dashboard

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/observe"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

func TestDenialsAddUpToTheTotal(t *testing.T) {
	once := func(name string, period time.Duration) limiter.Limit {
		return limiter.Limit{Name: name, Algorithm: limiter.SlidingLog, Count: 1, Period: period}
	}
	user := []string{"attr:user"}
	options := testcluster.Options{Policies: []policy.Policy{
		{Name: "shop-api", Key: user, Limits: []limiter.Limit{once("hour", time.Hour), once("day", 24*time.Hour)}, Overrides: []policy.Override{{Key: "eve", Blocked: true}}},
		{Name: "shop-site", Key: user, Limits: []limiter.Limit{once("hour", time.Hour)}},
		{Name: "trial", Key: user, Shadow: true, Limits: []limiter.Limit{once("hour", time.Hour)}},
	}}
	testcluster.RunWith(t, 2, options, func(t *testing.T, c *testcluster.Cluster) {
		nodes := c.Nodes()
		s := Start(Options{Node: nodes[1].Node, Tap: observe.New(observe.Options{}).NewTap(), Reloads: noReloads})
		defer s.Stop(t.Context())
		check := func(times int, r policy.Request) {
			for range times {
				testkit.Value(nodes[0].Check(t.Context(), r))
			}
		}
		check(10, policy.Request{Attributes: &policy.Values{Attrs: map[string]string{"user": "ana"}}}) // all three policies deny it
		check(7, policy.Request{Policy: "shop-api", Key: "eve"})
		check(7, policy.Request{Policy: "trial", Key: "bob"})
		check(4, policy.Request{Key: "ana", Isolated: true, Limit: new(once("shop-login", time.Hour))})
		check(2, policy.Request{Key: "ana", Isolated: true, Limit: new(once("mail-login", time.Hour))})
		time.Sleep(12 * time.Second)

		shop := testkit.Value(policy.NewScope("shop-*", "inline:shop-*"))
		for viewer, want := range map[Viewer]string{
			{}:                               "shop-api/day 9, shop-api/blocked 7, inline/ 4, trial/hour 6",
			{InlineNames: true}:              "shop-api/day 9, shop-api/blocked 7, inline:shop-login/ 3, inline:mail-login/ 1, trial/hour 6",
			{Scope: shop}:                    "shop-api/day 9, shop-api/blocked 7, inline/ 3",
			{Scope: shop, InlineNames: true}: "shop-api/day 9, shop-api/blocked 7, inline:shop-login/ 3",
		} {
			report := s.ReportFor(t.Context(), Windows["5m"], viewer)
			var rows []string
			var denied uint64
			for _, d := range report.Denials {
				rows = append(rows, fmt.Sprint(d.Policy, "/", d.Limit, d.Reason, " ", d.Checks))
				if !d.Shadow {
					denied += d.Checks
				}
			}
			if got := strings.Join(rows, ", "); got != want || denied != sum(report.Total.Denied) {
				t.Errorf("%+v sees %q of %d denied checks, want %q", viewer, got, sum(report.Total.Denied), want)
			}
		}
	})
}
