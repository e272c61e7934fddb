package faults

import (
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/murmurate/murmurate/e2e/internal/harness"
)

// usersRate is how many logins a second each group of users tries. It is low, so that no node can
// tell from the number of checks that it is busy.
const usersRate = 20

// appOutcome has the calls of each group of users.
type appOutcome struct {
	spent   appCalls // used up their logins before the load
	abusers appCalls // begin during the load, and keep trying all instances
	light   appCalls // log in once
	hashing appCalls // are the load
}

// observe lets users log in while load runs, and logs a summary. The artifact calls.log has every call.
func (a *busyApp) observe(load func()) appOutcome {
	spentUsers := a.spendLogins(namedUsers("spent", 20))
	var spent, abusers, light callRecorder
	groups := []*harness.Generator{
		a.keepTrying(spentUsers, &spent),
		a.keepTrying(namedUsers("abuser", 10), &abusers),
		harness.Load{Interval: harness.PerSecond(usersRate)}.Start(a.T, func(i int) {
			light.add(logIn(a.balance(i), fmt.Sprint("light-", i)))
		}),
	}
	a.T.Logf("the load begins at %s", stamp(time.Now()))
	load()
	for _, group := range groups {
		group.Cancel()
	}
	for _, group := range groups {
		group.Stop()
	}

	seen := appOutcome{spent: spent.calls, abusers: abusers.calls, light: light.calls, hashing: a.hashing.calls}
	a.T.Logf("SUMMARY %s: spent keys got %d more; abusers up to %d; light users %v; hashing %v",
		a.T.Name(), seen.spent.counts().admitted, seen.abusers.mostPerUser(), seen.light, seen.hashing)
	file := createArtifact(a.T, "calls.log")
	for _, call := range slices.Concat(seen.spent, seen.abusers, seen.light, seen.hashing) {
		fmt.Fprintln(file, call)
	}
	return seen
}

func namedUsers(group string, count int) (users []string) {
	for i := range count {
		users = append(users, fmt.Sprint(group, "-", i))
	}
	return users
}

// spendLogins uses up each user's logins through one instance. A node remembers the denials that it
// has passed on, so only every fourth user goes on to be denied.
func (a *busyApp) spendLogins(users []string) []string {
	for i, user := range users {
		statuses := slices.Repeat([]int{http.StatusOK}, serviceLogins)
		if i%4 == 0 {
			statuses = append(statuses, http.StatusTooManyRequests)
		}
		for _, want := range statuses {
			if call := logIn(a.instances[i%appSize], user); call.status != want {
				a.T.Fatalf("before the load: %v; want %d", call, want)
			}
		}
	}
	time.Sleep(time.Second) // for the standbys to get the counts
	return users
}

// keepTrying has each user try the instances in turn. The users begin one after the other, over two
// thirds of the load. Otherwise every node could learn all denials before the load has slowed it.
func (a *busyApp) keepTrying(users []string, seen *callRecorder) *harness.Generator {
	began := time.Now()
	apart := a.lasts * 2 / 3 / time.Duration(len(users))
	return harness.Load{Interval: harness.PerSecond(usersRate)}.Start(a.T, func(i int) {
		user := i % len(users)
		round := i / len(users)
		if time.Since(began) >= time.Duration(user)*apart {
			seen.add(logIn(a.balance(user+round), users[user]))
		}
	})
}

// keepBusy keeps so many hashes in progress at each busy instance, and then waits for the last ones.
func (a *busyApp) keepBusy(route string, callers int, lasts time.Duration) {
	stop := startHashing(a.T, a.busy, route, callers)
	time.Sleep(lasts)
	a.hashing.add(stop()...)
}

// requireLimitsHeld requires that spent keys stayed spent, and that no abuser got more than mayLose extra logins.
func (a *busyApp) requireLimitsHeld(seen appOutcome, mayLose int) {
	a.T.Helper()
	spent := seen.spent.counts()
	a.Require(spent.admitted == 0 && spent.denied > 0, "spent keys: %v; want none admitted, and some denied", spent)
	most := seen.abusers.mostPerUser()
	allowed := serviceLogins + mayLose
	a.Require(most > 0 && most <= allowed, "abusers: %v; one got %d logins, want 1 to %d", seen.abusers.counts(), most, allowed)
}

// requireUnaffected requires the answers that idle instances would have given.
func (a *busyApp) requireUnaffected(seen appOutcome) {
	a.T.Helper()
	a.requireLimitsHeld(seen, 0)
	a.requireAllPassed("light users", seen.light)
	a.requireAllPassed("users who hash", seen.hashing)
}

func (a *busyApp) requireAllPassed(who string, calls appCalls) {
	a.T.Helper()
	counts := calls.counts()
	a.Require(counts.admitted > 0 && counts.failed() == 0, "%s: %v; want all admitted", who, counts)
}
