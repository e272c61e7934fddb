package faults

import (
	"encoding/json"
	"fmt"
	"net/url"
	"os"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/murmurate/murmurate/e2e/internal/harness"
	"github.com/murmurate/murmurate/internal/testkit"
)

const (
	// exampleLogins is the limit of the policy "login" in examples/murmurate.yaml.
	exampleLogins = 5
	// customerPolicies are added to the example's. A request for /v1/export falls under two policies.
	customerPolicies = `  - name: plan
    match: {path: /reports}
    key: [header:X-Api-Key]
    limits: [{algorithm: quota, rate: 1000/year}]
  - name: export
    match: {path: /v1/export}
    key: [header:X-Api-Key]
    limits: [{algorithm: fixed_window, rate: 10/h}]
`
	softQuotaPolicy = `  - name: metered
    match: {path: /metered}
    key: [header:X-Api-Key]
    store_keys: true
    limits: [{algorithm: quota, rate: 1000/day, soft: true, timezone: billing}]
`
)

// floodSize scales a flood of keys.
type floodSize struct {
	// containerMiB gives the nodes their memory limit, from which they size their tables. If it is 0,
	// env must do that.
	containerMiB int
	env          string
	keysPerNode  int
	// fillTime is a guess of how long a node takes to start and get that many keys.
	fillTime time.Duration
	// afterEnd is how long a flood goes on after a period's end, before the customers call again.
	afterEnd time.Duration
}

// floodRows returns the cases that run at every size.
func floodRows(size floodSize) []longRow {
	tenfold := size
	tenfold.keysPerNode *= 10
	return []longRow{
		{"logins", size.floodBesideLogins},
		{"logins-tenfold", tenfold.floodBesideLogins},
		{"logins-failover", size.floodAcrossFailover},
		{"customers", size.floodBesideNewCustomers},
		{"period-end", func(t *testing.T) { size.floodAcrossPeriodEnd(t, "/v1/items") }},
		{"period-end-same-policy", func(t *testing.T) { size.floodAcrossPeriodEnd(t, "/metered") }},
		{"one-line", size.floodOfUserNames},
	}
}

// A caller who invents keys locks nobody out.
func TestFloodOfKeys(t *testing.T) {
	testkit.FullOnly(t)
	t.Parallel()
	playRows(t, floodRows(floodSize{env: "MURMURATE_LIMITER_MAX_KEYS=8192", keysPerNode: 12_000, fillTime: 2 * time.Second, afterEnd: 2 * time.Second}))
}

// TestLongFloodOfKeys does the same with the Helm chart's memory. See the job flood in e2e/long/jobs.
func TestLongFloodOfKeys(t *testing.T) {
	harness.Long(t)
	playRows(t, floodRows(floodSize{containerMiB: chartMiB, keysPerNode: 500_000, fillTime: 30 * time.Second, afterEnd: loadDuration(t, 70*time.Second)}))
}

// keyFlood is a cluster, and one address that sends it invented keys.
type keyFlood struct {
	*trial
	size     floodSize
	invented atomic.Int64
	users    atomic.Int64
}

// start runs daemons with data directories and the policies of examples/murmurate.yaml.
func (size floodSize) start(t *testing.T, nodes int, morePolicies string, env ...string) *keyFlood {
	config := string(testkit.Value(os.ReadFile("../../examples/murmurate.yaml"))) + morePolicies
	o := floodOptions{ClusterOptions: harness.ClusterOptions{Size: nodes, Disks: true, Config: config, Env: append(env, size.sizing())}}
	return &keyFlood{trial: newFloodTrial(t, o), size: size}
}

func (size floodSize) sizing() string {
	if size.containerMiB == 0 {
		return size.env
	}
	return memoryLimit(size.containerMiB)
}

func apiRequest(path, apiKey string) string {
	return fmt.Sprintf(`{"attributes":{"path":%q,"ip":"203.0.113.9","headers":{"X-Api-Key":%q}}}`, path, apiKey)
}

func (f *keyFlood) inventKey() string { return fmt.Sprint("invented-", f.invented.Add(1)) }

// flood sends invented API keys until the spike is stopped. It has too few connections to overload a node.
func (f *keyFlood) flood(via []*harness.Node, path string) *spike {
	s := startSpike(via, 2, func(c *plainConn) bulkCounts {
		return c.batch(100, func(int) string { return apiRequest(path, f.inventKey()) })
	})
	f.T.Cleanup(func() { s.finish() })
	return s
}

// awaitMore waits until so many further checks of a spike have been answered.
func (s *spike) awaitMore(t *testing.T, checks int) {
	t.Helper()
	goal := s.sofar().total() + checks
	for s.sofar().total() < goal {
		if s.sofar().lost > 0 {
			t.Fatalf("a node does not answer the flood: %v", s.sofar())
		}
		time.Sleep(10 * time.Millisecond)
	}
}

// heldKeys returns how many counters the node owns.
func heldKeys(n *harness.Node) int {
	for _, m := range n.Status().Members {
		if m.ID == n.Name && m.Keys != nil {
			return *m.Keys
		}
	}
	n.T.Fatalf("%s does not report its keys", n.Name)
	return 0
}

// fill waits for the flood's keys, and requires that they have not fitted. Each has a counter that outlasts
// the test, so nodes with room would hold at least as many counters.
func (f *keyFlood) fill(s *spike) {
	f.T.Helper()
	var sent, held int
	// A node without a data directory has room for more than one round.
	for round := 0; round < 3 && held >= sent; round++ {
		s.awaitMore(f.T, f.size.keysPerNode*len(f.Nodes))
		sent = s.sofar().total()
		held = 0
		for _, n := range f.Nodes {
			held += heldKeys(n)
		}
	}
	f.Require(held > 0 && held < sent, "after %d invented keys in %.1f s, the nodes hold %d counters, want fewer", sent, time.Since(s.began).Seconds(), held)
}

// end stops a flood of an ordinary limit. To the nodes, each of its keys is a light user.
func (f *keyFlood) end(s *spike) {
	f.T.Helper()
	f.requireAdmitted("first calls in the flooded policy", s.finish())
	f.requireMemory()
}

func (f *keyFlood) requireMemory() {
	f.T.Helper()
	if f.size.containerMiB > 0 {
		f.requireMemoryWithin(f.size.containerMiB)
	}
}

func (c *trial) requireAdmitted(who string, counts bulkCounts) {
	c.T.Helper()
	c.Require(counts.admitted > 0 && counts.failed() == 0, "%s: %v; want all admitted", who, counts)
}

// inTurn makes calls one after the other.
func inTurn(calls int, call func(i int) bulkCounts) (counts bulkCounts) {
	for i := range calls {
		counts.add(call(i))
	}
	return counts
}

// newLogin returns the login request of a new address.
func (f *keyFlood) newLogin() string {
	user := f.users.Add(1)
	return fmt.Sprintf(`{"attributes":{"path":"/login","method":"POST","ip":"10.%d.%d.%d"}}`, byte(user>>16), byte(user>>8), byte(user))
}

func (f *keyFlood) firstLogins(via []*harness.Node) func(i int) bulkCounts {
	return func(i int) bulkCounts { return postCounted(via[i%len(via)], "/v1/check", f.newLogin()) }
}

// spendLogins lets new addresses make so many attempts each, and returns their requests.
func (f *keyFlood) spendLogins(who string, attempts int) (requests []string) {
	f.T.Helper()
	var admitted []int
	for range 30 {
		request := f.newLogin()
		requests = append(requests, request)
		counts := inTurn(attempts, func(i int) bulkCounts { return postCounted(f.Nodes[i%len(f.Nodes)], "/v1/check", request) })
		admitted = append(admitted, counts.admitted)
	}
	least := slices.Min(admitted)
	most := slices.Max(admitted)
	f.Require(least == exampleLogins && most == exampleLogins, "%s got %d to %d logins, want %d", who, least, most, exampleLogins)
	return requests
}

// loginsDuring requires that logins work as usual during a flood, and after the event that follows it.
func (f *keyFlood) loginsDuring(via []*harness.Node, event func(*spike)) {
	// These addresses are not denied yet, so that only their counters can deny them later.
	spent := f.spendLogins("before the flood, addresses", exampleLogins)
	light := startBystanders(f.T, 50, f.firstLogins(via))
	s := f.flood(via, "/v1/items")
	f.fill(s)
	event(s)

	f.requireAdmitted("first logins at full nodes", inTurn(100, f.firstLogins(via)))
	f.spendLogins("new abusers", 2*exampleLogins)
	again := inTurn(len(spent), func(i int) bulkCounts { return postCounted(via[i%len(via)], "/v1/check", spent[i]) })
	f.Require(again.denied == len(spent), "addresses that were spent before the flood: %v; want all denied", again)
	light.stop()
	f.requireAdmitted("first logins throughout", light.counts)
	f.end(s)
}

func (size floodSize) floodBesideLogins(t *testing.T) {
	f := size.start(t, 1, "")
	f.loginsDuring(f.Nodes, func(*spike) {})
}

func (size floodSize) floodAcrossFailover(t *testing.T) {
	f := size.start(t, 3, "")
	survivors := slices.Clone(f.Nodes[1:])
	victim := f.Nodes[0]
	orphans := f.keysOwnedBy(victim, "login", 20)
	f.loginsDuring(survivors, func(s *spike) {
		f.Kill(victim)
		killed := time.Now()
		for _, n := range survivors {
			for _, key := range orphans {
				n.Eventually("reach the standby of "+key, func() bool {
					a := f.take(n, "login", key, 0)
					return a.Exact() || a.Source == "standby"
				})
			}
		}
		t.Logf("the standbys decided %v after the kill", time.Since(killed).Round(time.Millisecond))
		s.awaitMore(t, size.keysPerNode)
	})
}

func (size floodSize) floodBesideNewCustomers(t *testing.T) {
	f := size.start(t, 1, customerPolicies)
	s := f.flood(f.Nodes, "/v1/items")
	f.fill(s)
	f.requireAdmitted("new customers of a quota", f.callAsCustomers(100, "/reports"))
	f.requireAdmitted("first requests under two policies", f.callAsCustomers(100, "/v1/export"))
	f.end(s)
}

func (f *keyFlood) callAsCustomers(customers int, path string) (counts bulkCounts) {
	results := make([]bulkCounts, customers)
	harness.InParallel(customers, 8, func(i int) {
		results[i] = postCounted(f.Nodes[0], "/v1/check", apiRequest(path, fmt.Sprint("customer-", i)))
	})
	return inTurn(customers, func(i int) bulkCounts { return results[i] })
}

// floodAcrossPeriodEnd lets customers use one unit of a soft quota on each side of midnight.
func (size floodSize) floodAcrossPeriodEnd(t *testing.T, floodedPath string) {
	const customers = 600
	floodProgram(t, false) // a build must not use up the time until midnight
	began := time.Now()
	midnight := began.Add(size.fillTime + time.Second).Truncate(time.Second)
	zones := t.TempDir()
	zoneWithMidnightAt(t, midnight, zones, "billing")
	f := size.start(t, 1, softQuotaPolicy, "ZONEINFO="+zones)

	served := f.callAsCustomers(customers, "/metered")
	s := f.flood(f.Nodes, floodedPath)
	s.awaitMore(t, size.keysPerNode)
	// Midnight had to be chosen before the speed of this machine was known.
	if time.Now().After(midnight) {
		t.Log("starting again with a later midnight")
		s.finish()
		f.Kill(f.Nodes...)
		size.fillTime = 2 * time.Since(began)
		size.floodAcrossPeriodEnd(t, floodedPath)
		return
	}
	time.Sleep(time.Until(midnight) + size.afterEnd)
	f.fill(s)
	served.add(f.callAsCustomers(customers, "/metered"))
	t.Logf("the flood: %v", s.finish())

	f.requireAdmitted("existing customers", served)
	var before, after int
	for i := range customers {
		key := url.QueryEscape(fmt.Sprint("header:X-Api-Key=customer-", i))
		var list struct {
			Rows []struct {
				Used  int
				Start time.Time `json:"period_start"`
			}
		}
		testkit.Must(t, json.Unmarshal(f.Nodes[0].Get("/v1/usage?policy=metered&key="+key), &list))
		for _, row := range list.Rows {
			if row.Start.Before(midnight) {
				before += row.Used
			} else {
				after += row.Used
			}
		}
	}
	f.Require(before == customers && after == customers, "%d of %d served units are recorded (%d before midnight and %d after), want all", before+after, served.admitted, before, after)
	f.requireMemory()
}

// floodOfUserNames floods one route of a service whose limits each take one line.
func (size floodSize) floodOfUserNames(t *testing.T) {
	o := floodOptions{ClusterOptions: harness.ClusterOptions{Size: 1, Env: []string{size.sizing()}}, embedded: true}
	f := &keyFlood{trial: newFloodTrial(t, o), size: size}
	n := f.Nodes[0]
	signUp := func(int) bulkCounts { return postCounted(n, "/signup?user=early", "") }
	signUps := signUp(0)
	spent := f.newGuessers(f.Nodes, 30)
	f.exhaustLogins("keys before the flood", spent)

	inventName := func(c *plainConn) bulkCounts { return c.visit("/login", f.inventKey()) }
	s := startSpike(f.Nodes, 8, inventName)
	defer s.finish()
	f.fill(s)
	for _, route := range []string{"/login", "/signup", "/browse"} {
		f.requireAdmitted("new users of "+route, inTurn(100, f.firstVisits(route)))
	}
	f.end(s)

	// A new counter must outlast new keys for a tenth of the room. So these abusers, who let a
	// twelfth pass during their attempts, get only their limit.
	abusers := f.newGuessers(f.Nodes, 30)
	conn := &plainConn{addr: n.HTTP}
	defer conn.close()
	between := heldKeys(n) / 12 / serviceLogins
	for range serviceLogins {
		for _, g := range abusers {
			g.try()
		}
		inTurn(between, func(int) bulkCounts { return inventName(conn) })
	}
	f.exhaustLogins("new abusers", abusers)
	f.exhaustLogins("keys that were spent before the flood", spent)
	signUps.add(inTurn(2*serviceLogins, signUp))
	f.Require(signUps.admitted == serviceLogins, "a user of another route, with one call before the flood, got %d in all, want %d", signUps.admitted, serviceLogins)
}
