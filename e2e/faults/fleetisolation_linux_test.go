package faults

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit"
)

func rowStaging(f *podFleet) {
	production := f.start(3, podSpec{})
	dead := production[2]
	production = production[:2]
	f.withdraw(dead)
	withdrawn := time.Now()
	staging := f.start(2, podSpec{joinName: "staging.test"})
	// While production's join name resolves to the address, any node there is a proper seed.
	time.Sleep(hostsCache - time.Since(withdrawn))

	f.kill(dead)
	staging = append(staging, f.launch(1, podSpec{joinName: "staging.test", host: dead.host})...)
	f.awaitReady(staging)
	time.Sleep(8 * time.Second) // a node looks for lost members every 5 to 7 s

	users := f.newUsers(sampledUsers)
	inStaging := f.exhaust(staging, "hundred", users)
	inProduction := f.exhaust(production, "hundred", users)
	f.require(inStaging.all(100) && inProduction.all(100), "100 in each",
		"a user gets %v in staging, and then %v in production", inStaging, inProduction)
	strangers := production[0].reaches(staging) + staging[2].reaches(production)
	f.require(strangers == 0, "none", "the clusters list %d of each other's members", strangers)
}

// rowFiltered starts a pod behind a firewall with these rules.
func rowFiltered(rules ...string) func(*podFleet) {
	return func(f *podFleet) {
		f.start(3, podSpec{})
		f.network.Firewall(f.t, "n4", rules...)
		filtered := f.launch(1, podSpec{host: "n4"})[0]
		time.Sleep(pastMajorityWait)

		var readiness podReadiness
		testkit.Must(f.t, filtered.inspect("/ready", &readiness))
		f.events.Printf("the readiness of %s: %+v", filtered.Name, readiness)
		units := f.exhaust(f.pods, "conserve", f.newUsers(sampledUsers))
		f.require(units.all(100), "100", "conserve admits %v of 100", units)

		logged := regexp.MustCompile(`level=(WARN|ERROR).*\b7382\b`).MatchString(filtered.Output())
		f.require(logged, "true", "a warning names the port: %t", logged)
		named := false
		for _, condition := range readiness.Conditions {
			if !condition.OK && strings.Contains(condition.Detail, "7382") {
				named = true
			}
		}
		f.require(named, "true", "readiness names it: %t", named)
	}
}

// reject has pods answer the TCP packets of others with this nftables rejection, as if
// nothing listened.
func (f *podFleet) reject(pods, others []*pod, with string) {
	// The other side's rejections must arrive.
	rules := []string{"tcp flags & rst == rst accept"}
	for _, other := range others {
		rules = append(rules,
			fmt.Sprintf("ip saddr %s ip protocol tcp reject with %s", harness.HostAddress(other.host), with),
			fmt.Sprintf("ip saddr %s ip protocol udp reject", harness.HostAddress(other.host)))
	}
	for _, p := range pods {
		f.network.Firewall(f.t, p.host, rules...)
		f.events.Printf("%s rejects the other side with %s", p.Name, with)
	}
}

// rowRejected splits a cluster so that each side looks dead to the other.
func rowRejected(with string) func(*podFleet) {
	return func(f *podFleet) {
		pods := f.start(5, podSpec{})
		minority := pods[:2]
		majority := pods[2:]
		users := f.usersWhoSpent("conserve", sampledUsers, 10)
		totals := slices.Repeat(admittedUnits{10}, len(users))
		f.reject(minority, majority, with)
		f.reject(majority, minority, with)
		split := time.Now()

		// Each round adds new users, and the earlier ones try again.
		var atMinority, atMajority admittedUnits
		for _, after := range []time.Duration{0, 3 * time.Second, pastMajorityWait} {
			time.Sleep(after - time.Since(split))
			users = append(users, f.newUsers(sampledUsers)...)
			totals = append(totals, make(admittedUnits, sampledUsers)...)
			var sides sync.WaitGroup
			sides.Go(func() { atMinority = f.exhaust(minority, "conserve", users) })
			sides.Go(func() { atMajority = f.exhaust(majority, "conserve", users) })
			sides.Wait()
			for i := range totals {
				totals[i] += atMinority[i] + atMajority[i]
			}
			f.events.Printf("after %v, the totals are %v", after, []int(totals))
		}
		if majority[0].reaches(minority) > 0 {
			f.t.Error("the firewall did not split the cluster")
		}
		f.require(slices.Max(totals) <= 100, "at most 100", "conserve admits up to %d of 100 on both sides together", slices.Max(totals))
		f.require(slices.Max(atMajority) > 0, "some at the majority", "after %v, up to %d at the majority and %d at the minority",
			pastMajorityWait, slices.Max(atMajority), slices.Max(atMinority))
	}
}
