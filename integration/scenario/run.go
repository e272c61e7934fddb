package scenario

import (
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/murmurate/murmurate/integration/internal/recovery"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

// RunOptions configures [Scenario.Run]. The zero value is usable.
type RunOptions struct {
	// Update replaces each expectation with the actual answer instead of comparing them.
	// [Scenario.String] then returns the new text. Bounds are still compared.
	Update bool
}

// Run runs s on virtual time, in a new synctest bubble. It reports to t every expectation that
// is not met, and the first violation of an invariant, which ends the run.
func (s *Scenario) Run(t *testing.T, o RunOptions) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		r := &run{
			t:        t,
			o:        o,
			scenario: s,
			cluster:  testcluster.Options{EvictAfter: defaultEvictAfter},
			keys:     make(map[string]string),
			members:  make(map[string]*member),
		}
		r.cluster.Logger = slog.New(leaseHandler{r.history.logger().Handler(), &r.leases})
		r.health.run = r
		r.balance = balance{run: r, accounts: make(map[counterKey]*account)}
		r.invariants = r.newInvariants()
		defer r.explainFailure(time.Now())
		r.play()
		r.requireRecovery()
	})
}

// run is the state of one execution of a scenario.
type run struct {
	t        *testing.T
	o        RunOptions
	scenario *Scenario
	at       *line // the line being executed
	history  history
	leases   leaseWatch

	cluster  testcluster.Options
	policies []policy.Policy
	keys     map[string]string // the keys bound by the key command, by name
	nodes    *testcluster.Cluster

	loads     sync.WaitGroup
	tally     *tally                  // of the loads since the last await load
	lastLoads map[string]*startedLoad // by their keys
	ending    chan struct{}
	watcher   sync.WaitGroup

	// mu guards the fields below.
	mu         sync.Mutex
	members    map[string]*member
	names      []string // of members, in the order of their first start
	health     health
	invariants []invariant
	balance    balance // also in invariants
	violation  error
}

// checkInterval is how often the invariants are checked while time passes.
const checkInterval = 100 * time.Millisecond

// play runs the steps in order, while another goroutine checks the invariants.
func (r *run) play() {
	r.ending = make(chan struct{})
	r.tally = newTally()
	r.lastLoads = make(map[string]*startedLoad)
	r.watcher.Go(r.watch)
	defer func() {
		close(r.ending)
		r.watcher.Wait()
		r.loads.Wait()
		if r.t.Failed() && r.at != nil {
			r.t.Logf("%s:%d: %s", r.scenario.Name, r.at.number, strings.TrimSpace(r.at.text))
		}
	}()
	for _, l := range r.scenario.lines {
		if l.step == nil {
			continue
		}
		r.at = l
		r.history.addCommand(l, l.command)
		said, err := l.step.run(r)
		if len(said) > 0 {
			r.history.addCommand(l, "-> "+said.String())
		}
		r.checkInvariants()
		if violation := r.firstViolation(); violation != nil {
			r.t.Errorf("%s:%d: %s\n%v", r.scenario.Name, l.number, l.command, violation)
			return
		}
		if err != nil {
			r.t.Errorf("%s:%d: %s: %v", r.scenario.Name, l.number, l.command, err)
			return
		}
		r.compare(l, said)
	}
	r.at = nil
}

// requireRecovery ends the faults that the scenario has left, and requires that the cluster serves again.
func (r *run) requireRecovery() {
	if r.nodes == nil || r.t.Failed() {
		return
	}
	for _, name := range r.names {
		if r.members[name].down() {
			r.nodes.Restart(name)
		}
	}
	recovery.Require(r.t, r.nodes)
}

// explainFailure logs the history if the run has failed.
func (r *run) explainFailure(began time.Time) {
	if r.t.Failed() {
		r.t.Logf("history until the first failure:\n%s", r.history.format(began))
	}
}

// compare compares a step's answer with the line's expectation.
func (r *run) compare(l *line, said answer) {
	if !l.expects {
		return
	}
	broken := l.expect.unmet(said)
	if r.o.Update && len(broken) > 0 {
		l.update(l.expect.updated(said))
		broken = l.expect.unmet(said)
	}
	if len(broken) == 0 {
		return
	}
	r.history.freeze(nil)
	r.t.Errorf("%s:%d: %s\nsaid:     %s\nexpected: %s", r.scenario.Name, l.number, l.command, said, strings.Join(broken, " "))
}

// watch checks the invariants periodically until the run ends.
func (r *run) watch() {
	ticker := time.NewTicker(checkInterval)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
			r.checkInvariants()
		case <-r.ending:
			return
		}
	}
}

// checkInvariants updates r.health, and checks the cluster against the invariants.
func (r *run) checkInvariants() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.violation == nil && len(r.names) > 0 {
		r.fail(r.health.update(time.Now()))
		for _, i := range r.invariants {
			r.fail(i.checkCluster())
		}
	}
}

// fail records err if it is the first violation. It ignores nil. The caller holds r.mu.
func (r *run) fail(err error) {
	if r.violation == nil && err != nil {
		r.history.freeze(nil)
		r.violation = fmt.Errorf("after %v: %w", time.Since(r.health.began).Round(time.Microsecond), err)
	}
}

func (r *run) firstViolation() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.violation
}

// sleep lets d pass. It returns early if an invariant is violated.
func (r *run) sleep(d time.Duration) {
	for end := time.Now().Add(d); r.firstViolation() == nil; {
		left := time.Until(end)
		if left <= 0 {
			return
		}
		time.Sleep(min(left, checkInterval))
	}
}

// await polls done at the interval every. It returns an error if done is not true within d, or
// if an invariant is violated.
func (r *run) await(d, every time.Duration, what string, done func() bool) error {
	for start := time.Now(); !done(); time.Sleep(every) {
		if violation := r.firstViolation(); violation != nil {
			return violation
		}
		if time.Since(start) > d {
			return fmt.Errorf("not within %v: %s", d, what)
		}
	}
	return nil
}

// key returns the key that is bound to name, or else name itself.
func (r *run) key(name string) string {
	if bound, ok := r.keys[name]; ok {
		return bound
	}
	return name
}

// policy returns the policy with the given name, or the first if that is empty.
func (r *run) policy(name string) (*policy.Policy, error) {
	for i := range r.policies {
		if p := &r.policies[i]; name == "" || p.Name == name {
			return p, nil
		}
	}
	names := make([]string, len(r.policies))
	for i, p := range r.policies {
		names[i] = p.Name
	}
	return nil, fmt.Errorf("there is no policy %q: one of %s", name, strings.Join(names, ", "))
}

// running returns the members that can take calls, in the order of their first start. The caller
// holds r.mu.
func (r *run) running() []*member {
	var list []*member
	for _, name := range r.names {
		if m := r.members[name]; m.state == running {
			list = append(list, m)
		}
	}
	return list
}

func names(members []*member) []string {
	var list []string
	for _, m := range members {
		list = append(list, m.name)
	}
	return list
}

// resolve returns the named policy and the members that v selects.
func (r *run) resolve(policyName string, v via) (*policy.Policy, []*member, error) {
	p, err := r.policy(policyName)
	if err != nil {
		return nil, nil, err
	}
	nodes, err := r.candidates(v)
	return p, nodes, err
}

// candidates returns the running members that v selects, or an error if there are none.
func (r *run) candidates(v via) ([]*member, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	list := r.running()
	switch {
	case len(v.names) > 0:
		list = slices.DeleteFunc(list, func(m *member) bool { return !slices.Contains(v.names, m.name) })
	case !v.all:
		list = list[:min(1, len(list))]
	}
	if len(list) == 0 {
		return nil, fmt.Errorf("nobody can be asked: of %q none runs; running are %q", v.names, names(r.running()))
	}
	return list, nil
}
