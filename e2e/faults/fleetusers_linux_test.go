package faults

import (
	"fmt"
	"io"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit"
	"github.com/murmurate/murmurate/internal/testkit/acceptance"
)

// sampledUsers is how many users measure a limit: enough to involve most owners.
const sampledUsers = 24

// podCall is what the caller of a pod saw.
type podCall struct {
	pod      *pod
	status   int // 0 without an answer
	admitted bool
	source   string // of an admission
	began    time.Time
	took     time.Duration
}

// call makes one request. It fails the row if a pod that should be running does not answer.
func (f *podFleet) call(p *pod, policy, user string, cost int) podCall {
	c := podCall{pod: p, began: time.Now()}
	resp, err := harness.Client.Post(fmt.Sprintf("http://%s/call/%s?user=%s&cost=%d", p.HTTP, policy, user, cost), "", nil)
	c.took = time.Since(c.began)
	if err != nil {
		if !p.gone.Load() {
			f.t.Errorf("%s: %v", p.Name, err)
		}
		return c
	}
	defer resp.Body.Close()
	io.Copy(io.Discard, resp.Body)
	c.status = resp.StatusCode
	c.admitted = resp.StatusCode == http.StatusOK
	c.source = resp.Header.Get("Decided-By")
	return c
}

func (f *podFleet) newUser() string { return fmt.Sprint("user-", f.users.Add(1)) }

func (f *podFleet) newUsers(count int) (users []string) {
	for range count {
		users = append(users, f.newUser())
	}
	return users
}

// usersOwnedBy returns new users whose counters p owns.
func (f *podFleet) usersOwnedBy(p *pod, policy string, count int) (users []string) {
	testkit.Eventually(f.t, "keys that "+p.Name+" owns", func() bool {
		for _, user := range f.newUsers(50) {
			var owner string
			testkit.Must(f.t, p.inspect("/owner/"+policy+"/"+user, &owner))
			if owner == p.Name {
				users = append(users, user)
			}
		}
		return len(users) >= count
	})
	return users[:count]
}

// arrivals starts a visit at each interval, however slow the earlier ones are. stop waits for
// the visits under way, and returns the calls of all.
func (f *podFleet) arrivals(interval time.Duration, visit func(number int) []podCall) (stop func() []podCall) {
	var mu sync.Mutex
	var calls []podCall
	load := harness.Load{Interval: interval}.Start(f.t, func(number int) {
		made := visit(number)
		mu.Lock()
		defer mu.Unlock()
		calls = append(calls, made...)
	})
	return func() []podCall {
		load.Stop()
		return calls
	}
}

// lightUsers has 25 new users a second make 3 calls each. Every other user stays at one pod.
func (f *podFleet) lightUsers(policy string) (stop func() []podCall) {
	const pause = 100 * time.Millisecond
	stop = f.arrivals(40*time.Millisecond, func(number int) (calls []podCall) {
		user := f.newUser()
		roams := number%2 == 1
		var p *pod
		for i := range 3 {
			if p == nil || roams || p.gone.Load() {
				pods := f.serving()
				p = pods[(number/2+i)%len(pods)]
			}
			c := f.call(p, policy, user, 1)
			if c.status == 0 {
				continue // the pod was killed during the call
			}
			if !c.admitted {
				f.events.Printf("%s answered call %d of %s with %d after %v", p.Name, i+1, user, c.status, c.took)
			}
			calls = append(calls, c)
			time.Sleep(pause)
		}
		return calls
	})
	time.Sleep(3 * pause) // so that a fault finds users between their calls
	return stop
}

func deniedCalls(calls []podCall) (count int) {
	for _, c := range calls {
		if !c.admitted {
			count++
		}
	}
	return count
}

func (f *podFleet) requireNoneDenied(calls []podCall) {
	denied := deniedCalls(calls)
	f.require(len(calls) > 0 && denied == 0, "none",
		"%d of %d light calls denied (%.1f%%)", denied, len(calls), acceptance.Percent(denied, len(calls)))
}

// callEach makes one call for each user, and returns how many were admitted.
func (f *podFleet) callEach(policy string, users []string, cost int) int {
	pods := f.serving()
	calls := make([]podCall, len(users))
	harness.InParallel(len(users), 8, func(i int) {
		calls[i] = f.call(pods[i%len(pods)], policy, users[i], cost)
	})
	return len(calls) - deniedCalls(calls)
}

// usersWhoSpent returns new users who have each been admitted so many units.
func (f *podFleet) usersWhoSpent(policy string, count, units int) []string {
	users := f.newUsers(count)
	admitted := f.callEach(policy, users, units)
	if admitted != count {
		f.t.Fatalf("the healthy cluster admitted %d of %d new users", admitted, count)
	}
	return users
}

// admittedUnits holds a total for each user.
type admittedUnits []int

func (a admittedUnits) all(want int) bool { return slices.Min(a) == want && slices.Max(a) == want }

func (a admittedUnits) String() string {
	if a.all(a[0]) {
		return fmt.Sprint(a[0])
	}
	return fmt.Sprintf("%d to %d", slices.Min(a), slices.Max(a))
}

// exhaust has each user call one pod after the other, each until it denies a single unit.
func (f *podFleet) exhaust(pods []*pod, policy string, users []string) admittedUnits {
	const enough = 1000 // ends the calls to a pod that admits everything
	units := make(admittedUnits, len(users))
	harness.InParallel(len(users), len(users), func(i int) {
		spend := func(p *pod, cost int) {
			for units[i] < enough && f.call(p, policy, users[i], cost).admitted {
				units[i] += cost
			}
		}
		spend(pods[i%len(pods)], 10) // saves calls
		for turn := range pods {
			spend(pods[(i+turn)%len(pods)], 1)
		}
	})
	return units
}

// requireConserveWhole requires that new users get all of the conserved limit within 15 s of
// the last exit, and never more.
func (f *podFleet) requireConserveWhole(lastExit time.Time) {
	const within = 15 * time.Second
	for {
		after := time.Since(lastExit).Round(100 * time.Millisecond)
		units := f.exhaust(f.serving(), "conserve", f.newUsers(sampledUsers))
		whole := units.all(100)
		left := within - time.Since(lastExit)
		if whole || slices.Max(units) > 100 || left <= 0 {
			f.require(whole && after <= within, "100 within 15s", "conserve admits %v of 100 after %v", units, after)
			return
		}
		time.Sleep(min(time.Second, left))
	}
}
