package integration

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/murmurate/murmurate/httpapi"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

// loginPolicy has the name, algorithm and period of the one-line limit in these tests.
const loginPolicy = "\n- {name: login, limits: [{algorithm: sliding_log, rate: 3/min}]}\n"

// limitedLogin is a route behind a one-line limit. All its requests come from 192.0.2.1.
type limitedLogin struct {
	t *testing.T
	http.Handler
}

func limitLogin(t *testing.T, n *testcluster.Node, rate string, opts ...httpapi.Option) limitedLogin {
	limit := n.Limit(rate, append(opts, httpapi.WithName("login"))...)
	return limitedLogin{t, limit(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))}
}

// admits sends 20 requests, and returns the last response. It first waits for overrides to spread.
func (l limitedLogin) admits(want int) (last *httptest.ResponseRecorder) {
	l.t.Helper()
	time.Sleep(2 * time.Second)
	admitted := 0
	for range 20 {
		last = httptest.NewRecorder()
		r := httptest.NewRequest(http.MethodPost, "/login", nil)
		r.Header.Set("X-User", "ana")
		l.ServeHTTP(last, r)
		if last.Code == http.StatusOK {
			admitted++
		}
	}
	if admitted != want {
		l.t.Fatalf("%d requests are admitted, want %d; the last got %d %s", admitted, want, last.Code, last.Body)
	}
	return last
}

func logOverride(count int64, period time.Duration) policy.Override {
	return policy.Override{Limits: []limiter.Limit{{Algorithm: limiter.SlidingLog, Count: count, Period: period}}}
}

// spentLogin is a one-line limit of 5 a minute that a user has used up, and another node at which
// an operator works on it.
type spentLogin struct {
	limitedLogin
	admin *testcluster.Node
	user  policy.Target
}

func (s spentLogin) reset() { testkit.Value(s.admin.ResetTarget(s.t.Context(), s.user)) }

func (s spentLogin) override(o policy.Override) {
	testkit.Value(s.admin.SetTargetOverride(s.user, o, 0))
}

func (s spentLogin) removeOverride() { testkit.Value(s.admin.RemoveTargetOverride(s.user)) }

func TestToolsWorkOnAOneLineLimitAtAnotherNode(t *testing.T) {
	unlimited := policy.Override{Unlimited: true}
	scenarios := map[string]func(t *testing.T, s spentLogin){
		"a peek shows the denial": func(t *testing.T, s spentLogin) {
			seen := testkit.Value(s.admin.PeekTarget(t.Context(), s.user))
			if d := seen.Decision; d.Allowed || d.Limit != 5 || d.Policy != s.user.Policy || seen.NotFound {
				t.Errorf("the peek shows %+v", seen)
			}
		},
		"a reset of the key frees it": func(_ *testing.T, s spentLogin) {
			s.reset()
			s.admits(5)
		},
		"a reset of the policy frees the key": func(t *testing.T, s spentLogin) {
			testkit.Must(t, s.admin.ResetPolicy(s.user.Policy))
			s.admits(5)
		},
		"a higher limit keeps the count": func(_ *testing.T, s spentLogin) {
			s.override(logOverride(8, time.Minute))
			s.admits(3)
		},
		"another period has its own count": func(_ *testing.T, s spentLogin) {
			s.override(logOverride(8, time.Minute))
			s.admits(3)
			s.override(logOverride(7, time.Hour))
			s.admits(7)
		},
		"a reset under an override clears both counts": func(_ *testing.T, s spentLogin) {
			s.override(logOverride(7, time.Hour))
			s.admits(7)
			s.reset()
			s.admits(7)
			s.removeOverride()
			s.admits(5)
		},
		"unlimited replaces a spent override": func(_ *testing.T, s spentLogin) {
			s.override(logOverride(7, time.Hour))
			s.admits(7)
			s.override(unlimited)
			s.admits(20)
		},
		"a layer expires to the override beneath": func(_ *testing.T, s spentLogin) {
			s.override(unlimited)
			testkit.Value(s.admin.SetTargetOverride(s.user, policy.Override{Blocked: true, Layer: true}, 3*time.Second))
			s.admits(0)
			s.admits(20)
		},
		"the limit returns when unlimited is removed": func(_ *testing.T, s spentLogin) {
			s.reset()
			s.override(unlimited)
			s.admits(20)
			s.removeOverride()
			s.admits(5)
		},
		"the override of a network applies": func(_ *testing.T, s spentLogin) {
			office := policy.Target{Policy: s.user.Policy, Network: netip.MustParsePrefix("192.0.2.0/24")}
			testkit.Value(s.admin.SetTargetOverride(office, unlimited, 0))
			s.admits(20)
		},
	}
	for key, opts := range map[string][]httpapi.Option{"192.0.2.1": nil, "ana": {httpapi.WithKey(httpapi.ByHeader("X-User"))}} {
		t.Run(key, func(t *testing.T) {
			if opts != nil {
				testkit.FullOnly(t)
			}
			for name, scenario := range scenarios {
				t.Run(name, func(t *testing.T) {
					runPlans(t, 3, loginPolicy, func(t *testing.T, c *planCluster) {
						route := limitLogin(t, c.Node("n1"), "5/m", opts...)
						route.admits(5)
						scenario(t, spentLogin{route, c.Node("n3"), policy.Target{Policy: "inline:login", Key: key}})
					})
				})
			}
		})
	}
}

func TestInlinePolicyIsApartFromTheConfiguredOne(t *testing.T) {
	runPlans(t, 1, loginPolicy, func(t *testing.T, c *planCluster) {
		const key = "ip=192.0.2.1/32"
		n := c.first()
		route := limitLogin(t, n, "5/min")
		check := policy.Request{Policy: "login", Key: key}
		testkit.Value(n.SetOverride("login", key, logOverride(9, time.Minute), 0))
		testkit.Value(n.Check(t.Context(), check))
		route.admits(5)

		fingerprint := testkit.Value(n.Fingerprint("inline:login", key))
		testkit.Value(n.Reset(t.Context(), "inline:login", fingerprint))
		_, err := n.SetOverride("inline:login", fingerprint, policy.Override{Blocked: true}, 0)
		testkit.Must(t, err)
		route.admits(0)
		backup := backUp(t, n)
		testkit.Value(n.RemoveOverride("inline:login", key))
		route.admits(5)
		testkit.Must(t, n.ResetPolicy("inline:login"))
		restore(t, n, backup)
		route.admits(0)
		restore(t, n, backUp(t, n))

		if d := testkit.Value(n.Check(t.Context(), check)); d.Remaining != 7 {
			t.Errorf("the configured policy has %d left, want 7", d.Remaining)
		}
		if _, err := n.Check(t.Context(), policy.Request{Policy: "inline:login", Key: key}); !errors.Is(err, policy.ErrUnknownPolicy) {
			t.Errorf("a check that names an inline policy: %v", err)
		}
	})
}

func TestSeveralRatesAreOneDecision(t *testing.T) {
	runPlans(t, 3, loginPolicy, func(t *testing.T, c *planCluster) {
		limitLogin(t, c.Node("n1"), "4/min").admits(4)
		route := limitLogin(t, c.Node("n2"), "16/day; 10/min")
		route.admits(6) // the minute keeps its count, and the 14 denials do not spend the day
		time.Sleep(time.Minute)
		if wait := route.admits(10).Header().Get("Retry-After"); wait != "86338" {
			t.Errorf("Retry-After is %s, want the day's 86338", wait)
		}

		admin := c.Node("n3")
		time.Sleep(time.Minute)
		route.admits(0)
		_, err := admin.SetOverride("inline:login", "192.0.2.1", logOverride(1, time.Hour), 0)
		if err == nil || !strings.Contains(err.Error(), "minute or day") {
			t.Errorf("an override that fits neither rate: %v", err)
		}
		delaying := logOverride(1, time.Minute)
		delaying.Limits[0].Algorithm = limiter.LeakyBucket
		if _, err := admin.SetOverride("inline:login", "192.0.2.1", delaying, 0); !errors.Is(err, policy.ErrInput) {
			t.Errorf("an override that would delay requests: %v", err)
		}
		testkit.Value(admin.SetOverride("inline:login", "192.0.2.1", logOverride(100, 24*time.Hour), 0))
		route.admits(10)
	})
}

func TestReceiptSettlesEveryRateUnderAnOverride(t *testing.T) {
	runPlans(t, 2, loginPolicy, func(t *testing.T, c *planCluster) {
		n := c.first()
		check := policy.Request{
			Limit: new(limiter.PerMinute(10).WithName("login")), MoreLimits: &[]limiter.Limit{limiter.PerHour(50)},
			Isolated: true, Key: "k", Cost: 8, Receipt: true,
		}
		testkit.Value(n.SetOverride("inline:login", "k", policy.Override{Limits: []limiter.Limit{limiter.PerHour(90)}}, 0))
		settleAt(t, c.Node("n2"), testkit.Value(n.Check(t.Context(), check)), 3)
		limits := testkit.Value(n.PeekTarget(t.Context(), policy.Target{Policy: "inline:login", Key: "k"})).Decision.Limits
		if len(limits) != 2 || limits[0].Remaining != 7 || limits[1].Remaining != 87 {
			t.Errorf("got %+v, want 7 and 87 left", limits)
		}
	})
}

func TestWhyFindsAnAddressThatIsOnlyAFallbackKey(t *testing.T) {
	const policies = "\n- {name: api, key: ['header:X-Api-Key | ip'], limits: [{algorithm: sliding_log, rate: 3/min}]}\n"
	runPlans(t, 1, policies, func(t *testing.T, c *planCluster) {
		for range 4 {
			testkit.Value(c.first().Check(t.Context(), policy.Request{Policy: "api", Key: "ip=192.0.2.1/32"}))
		}
		found := testkit.Value(c.first().Why(t.Context(), policy.Target{Key: "192.0.2.1"})).Policies
		if len(found) != 1 || len(found[0].Denials) != 1 {
			t.Errorf("got %+v, want the policy with its denial", found)
		}
	})
}

func TestInventedNamesDisplaceNoRoute(t *testing.T) {
	runPlans(t, 2, loginPolicy, func(t *testing.T, c *planCluster) {
		n, admin := c.Node("n1"), c.Node("n2")
		check := func(name string) bool {
			limit := limiter.PerMinute(5).WithName(name)
			return testkit.Value(n.Check(t.Context(), policy.Request{Limit: &limit, Key: "k", Isolated: true})).Allowed
		}
		set := testkit.Value(admin.SetOverride("inline:later", "k", policy.Override{Blocked: true}, 0))
		limitLogin(t, n, "5/min").admits(5)
		for i := range 3000 {
			check(fmt.Sprint("invented", i))
			if i > 1500 && i%100 == 0 && check("later") {
				t.Fatal("the override of a name that was not listed does not apply")
			}
		}

		listed := admin.InlinePolicies(t.Context())
		for _, name := range []string{"inline:login", "inline:later"} {
			if !slices.ContainsFunc(listed, func(p policy.Inline) bool { return p.Name == name }) {
				t.Errorf("%s is not listed", name)
			}
		}
		counts := n.InlineDecisions()
		if len(listed) != 1000 || len(counts) != 501 || counts["login"]["denied"] != 15 || len(set.Warnings) != 1 {
			t.Errorf("%d listed, %d labels, login has %v; warnings: %q", len(listed), len(counts), counts["login"], set.Warnings)
		}
	})
}
