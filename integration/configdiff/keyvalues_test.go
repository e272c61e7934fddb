package configdiff

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/murmurate/murmurate/config/diff"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/policy"
)

// The strongest things that a comparison can say about durable counts.
const (
	keeps   = "keeps"
	mayLose = "may lose"
	loses   = "loses"
	refuses = "refuses"
)

func verdict(d diff.Diff) string {
	switch {
	case slices.ContainsFunc(d.Losses, func(l diff.Loss) bool { return l.Protected }):
		return refuses
	case slices.ContainsFunc(d.Losses, func(l diff.Loss) bool { return l.Durable && !l.Possible }):
		return loses
	case d.LosesDurableCounts():
		return mayLose
	}
	return keeps
}

// plan returns a file with the given http settings, and a protected quota of 1 with the given further settings.
func plan(httpSettings, policySettings string) string {
	return fmt.Sprintf("http: {%s}\npolicies: [{name: plan, protect: true, limits: [{algorithm: quota, rate: 1/lifetime}], %s}]\n",
		httpSettings, policySettings)
}

const (
	loginKeys   = "issuer: login, secret: " + loginSecret
	partnerKeys = "issuer: partner, secret: " + partnerSecret

	mainIssuer   = "jwt: {" + loginKeys + "}"
	listedIssuer = "jwt: {issuers: [{" + loginKeys + "}]}"
	sharedIssuer = "jwt: {issuers: [{" + loginKeys + ", shared_subjects: true}]}"
	twoIssuers   = "jwt: {" + loginKeys + ", issuers: [{" + partnerKeys + "}]}"
	otherSecret  = "jwt: {issuer: login, secret: " + partnerSecret + "}"
	behindProxy  = "trusted_proxies: [" + proxy + "]"
)

var ana = client{name: "ana", plan: "pro", address: "2001:db8:0:1::1", issuer: "login"}

func TestSettingsThatChangeKeys(t *testing.T) {
	t.Parallel()
	const annual = "tiers: {by: 'jwt:plan', sets: [{name: pro, limits: [{algorithm: quota, rate: 1/year}]}]}"
	for name, c := range map[string]struct {
		before, after, policy string
		want                  string
		admitted              bool // after a restart
	}{
		"issuer moves into the list":     {mainIssuer, listedIssuer, "key: ['jwt:sub']", refuses, false},
		"issuer moves out of the list":   {listedIssuer, mainIssuer, "key: ['lower(jwt:sub) | ip']", refuses, false},
		"unnamed issuer moves":           {"jwt: {secret: " + loginSecret + "}", listedIssuer, "key: [host, 'jwt:sub']", refuses, false},
		"shared_subjects is removed":     {sharedIssuer, listedIssuer, "key: ['jwt:sub']", refuses, false},
		"issuer moves as advised":        {mainIssuer, sharedIssuer, "key: ['jwt:sub | ip']", keeps, false},
		"issuer moves, other claim":      {mainIssuer, listedIssuer, "key: ['jwt:plan | ip']", keeps, false},
		"issuer moves, later source":     {mainIssuer, listedIssuer, "key: ['header:X-Customer | jwt:sub']", mayLose, false},
		"issuer is added":                {mainIssuer, twoIssuers, "key: ['jwt:sub']", keeps, false},
		"issuer is added to an unnamed":  {"jwt: {secret: " + loginSecret + "}", twoIssuers, "key: ['jwt:sub']", mayLose, false},
		"listed issuer is renamed":       {listedIssuer, "jwt: {issuers: [{" + partnerKeys + "}]}", "key: ['jwt:sub']", mayLose, false},
		"issuer in the key is renamed":   {mainIssuer, "jwt: {" + partnerKeys + "}", "key: ['jwt:iss']", mayLose, false},
		"secret":                         {mainIssuer, otherSecret, "key: ['jwt:sub']", keeps, false},
		"secret, with a fallback":        {mainIssuer, otherSecret, "key: ['jwt:sub | ip']", mayLose, true},
		"secret, with a tier's counter":  {mainIssuer, otherSecret, "key: [host], " + annual, mayLose, true},
		"token's header":                 {mainIssuer, "jwt: {" + loginKeys + ", header: X-Token}", "key: ['jwt:sub']", mayLose, true},
		"trusted proxies":                {"", behindProxy, "key: [ip]", mayLose, true},
		"trusted proxies, without a key": {"", behindProxy, "", mayLose, true},
		"trusted proxies, other key":     {"", behindProxy, "key: [host]", keeps, false},
		"address header":                 {behindProxy, behindProxy + ", client_ip_header: forwarded", "key: [ip/24/48]", mayLose, true},
		"address header, no proxies":     {"", "client_ip_header: forwarded", "key: [ip]", mayLose, false},
		"prefix that the key leaves":     {behindProxy, behindProxy + ", ipv6_prefix: 48", "key: [ip/24]", refuses, false},
		"prefix that the key sets":       {behindProxy, behindProxy + ", ipv6_prefix: 48", "key: [ip/56]", keeps, false},
		"prefix, without a key":          {behindProxy, behindProxy + ", ipv6_prefix: 48", "", mayLose, true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n := startNode(t, plan(c.before, c.policy))
			if !ana.spend(n, "api") {
				t.Fatal("the quota is not spent")
			}
			next := plan(c.after, c.policy)
			diff := n.diff(next)
			if got := verdict(diff); got != c.want {
				t.Errorf("the comparison %s, want %s: %+v", got, c.want, diff)
			}

			err := n.reload(next)
			if errors.Is(err, policy.ErrProtected) != (c.want == refuses) {
				t.Errorf("the reload returns %v", err)
			}
			if err != nil && ana.ask(n, "api") != http.StatusForbidden {
				t.Error("the refused reload has had an effect")
			}
			if isLogged := len(n.log.Lines(" counts\" setting=http.")) > 0; err == nil && isLogged != (c.want != keeps) {
				t.Errorf("the log is:\n%s", &n.log)
			}

			err = n.restart(next)
			if c.want == refuses {
				if !errors.Is(err, policy.ErrProtected) {
					t.Fatalf("the start returns %v", err)
				}
				err = n.restart(plan(c.before, c.policy))
			}
			testkit.Must(t, err)
			if status := ana.ask(n, "api"); (status == http.StatusOK) != c.admitted {
				t.Errorf("status %d after the restart", status)
			}
		})
	}
}

func TestEditsThatRespellValues(t *testing.T) {
	t.Parallel()
	tiers := func(by, name, rate string) string {
		return fmt.Sprintf("key: ['attr:customer'], tiers: {by: '%s', sets: [{name: %s, limits: [{algorithm: quota, rate: %s}]}]}", by, name, rate)
	}
	const (
		inUse   = "a durable count that is in use stays with its key"
		newKeys = "get other keys, which may start from zero"
		newTier = "in tiers.by may select another tier"
	)
	odd := client{name: " Ana ", plan: " Pro", address: "203.0.113.9", issuer: "login", direct: true}
	plain := client{name: "bob", plan: "pro", address: "203.0.113.10", issuer: "login", direct: true}
	upper := client{name: "Ana", plan: "Pro", address: "203.0.113.9", issuer: "login", direct: true}
	for name, c := range map[string]struct {
		before, after string
		want, says    string
		client        client
		admitted      bool
	}{
		"trim on an attribute":  {"key: ['attr:customer']", "key: ['trim(attr:customer)']", keeps, inUse, odd, false},
		"lower on a header":     {"key: ['header:X-Customer | ip']", "key: ['lower(header:x-customer) | ip']", keeps, inUse, odd, false},
		"both on a second part": {"key: ['jwt:sub', 'attr:plan']", "key: ['jwt:sub', 'trim(lower(attr:plan))']", keeps, inUse, odd, false},
		"both on a parameter":   {"key: ['query:customer']", "key: ['trim(lower(query:customer))']", mayLose, newKeys, odd, true},
		"trim on a claim":       {"key: ['jwt:sub']", "key: ['trim(jwt:sub)']", mayLose, "space around them " + newKeys, odd, true},
		"trim after lower":      {"key: ['lower(attr:customer)']", "key: ['trim(lower(attr:customer))']", mayLose, newKeys, odd, true},
		"trim beside lower":     {"key: ['lower(attr:plan)', 'attr:customer']", "key: ['lower(attr:plan)', 'trim(attr:customer)']", mayLose, newKeys, odd, true},
		"trim is removed":       {"key: ['trim(attr:customer)']", "key: ['attr:customer']", mayLose, newKeys, odd, true},
		"lower is removed":      {"key: ['lower(attr:customer)']", "key: ['attr:customer']", mayLose, "upper-case letters " + newKeys, upper, true},
		"another order":         {"key: ['lower(trim(attr:customer))']", "key: ['trim(lower(attr:customer))']", keeps, "", odd, false},
		"default lengths":       {"key: [ip]", "key: [ip/32/64]", keeps, "", odd, false},
		"case of the path":      {"key: [path], match: {path: /API/**}", "key: [path], match: {path: /api/**}", mayLose, "some paths may get new keys", upper, true},
		"method beside a path":  {"key: [path], match: {path: /api/**}", "key: [path], match: {path: /api/**, method: [GET]}", keeps, "", upper, false},

		"lower on a tier":             {tiers("attr:plan", "pro", "1/lifetime"), tiers("lower(attr:plan)", "pro", "1/lifetime"), keeps, newTier, upper, false},
		"lower on an upper-case tier": {tiers("attr:plan", "Pro", "1/lifetime"), tiers("lower(attr:plan)", "Pro", "1/lifetime"), keeps, "rename that tier to pro", upper, false},
		"lower on a tier's counter":   {tiers("attr:plan", "pro", "1/year"), tiers("lower(attr:plan)", "pro", "1/year"), mayLose, newTier, upper, true},
		"trim off a tier's counter":   {tiers("trim(lower(jwt:plan))", "pro", "1/year"), tiers("lower(jwt:plan)", "pro", "1/year"), mayLose, newTier, odd, true},
		"lower off a tier's counter":  {tiers("lower(attr:plan)", "pro", "1/year"), tiers("attr:plan", "pro", "1/year"), mayLose, newTier, upper, true},
	} {
		for _, how := range []string{"reload", "start"} {
			t.Run(name+" at a "+how, func(t *testing.T) {
				t.Parallel()
				n := startNode(t, plan(mainIssuer, c.before))
				if !c.client.spend(n, "api") || !plain.spend(n, "api") {
					t.Fatal("the quotas are not spent")
				}
				next := plan(mainIssuer, c.after)
				diff := n.diff(next)
				if got := verdict(diff); got != c.want || !strings.Contains(fmt.Sprint(diff), c.says) {
					t.Errorf("the comparison %s, want %s and %q: %+v", got, c.want, c.says, diff)
				}

				apply := map[string]func(string) error{"reload": n.reload, "start": n.restart}[how]
				testkit.Must(t, apply(next))
				if !n.log.Contains(c.says) || n.log.Contains("no longer apply") {
					t.Errorf("want %q in the log:\n%s", c.says, &n.log)
				}
				if status := c.client.ask(n, "api"); (status == http.StatusOK) != c.admitted {
					t.Errorf("status %d for %+v", status, c.client)
				}
				if status := plain.ask(n, "api"); status == http.StatusOK && name != "case of the path" {
					t.Error("a client whose values are not affected is admitted again")
				}
			})
		}
	}
}
