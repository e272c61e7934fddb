package guard

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/murmurate/murmurate/config/diff"
	"github.com/murmurate/murmurate/internal/base/sched"
	"github.com/murmurate/murmurate/internal/node/peercall"
)

// recordService answers with the node's record. A request is empty, or has the caller's report. All are JSON.
const recordService = "limits-record"

const (
	// recordTimeout bounds a call of recordService.
	recordTimeout = time.Second
	// patience is how long silent owners are asked again. A node that has just joined still opens its sessions.
	patience   = 2 * time.Second
	retryPause = 20 * time.Millisecond
)

var errMalformed = errors.New("malformed message")

func (g *Guard) serveRecord(_ context.Context, _ string, request []byte) ([]byte, error) {
	if len(request) > 0 {
		var r report
		if json.Unmarshal(request, &r) != nil {
			return nil, errMalformed
		}
		g.remember(r)
	}
	return json.Marshal(g.stored())
}

// callRecord returns a member's record. request is nil if the node only asks.
func (g *Guard) callRecord(ctx context.Context, member string, request []byte) (r record, err error) {
	body, err := g.options.Calls.Call(ctx, member, recordService, request, recordTimeout)
	if errors.Is(err, peercall.ErrNoService) && request == nil {
		return g.recordFromPolicies(ctx, member)
	}
	if err == nil && (json.Unmarshal(body, &r) != nil || r.Own == nil) {
		err = errMalformed
	}
	return r, err
}

// recordFromPolicies stands in for the record of a member that runs release 0.7.
func (g *Guard) recordFromPolicies(ctx context.Context, member string) (record, error) {
	set, err := g.options.PoliciesOf(ctx, member)
	if err == nil {
		p := diff.Propose(Counters(set), nil, nil)
		return record{Own: p.Deployment()}, nil
	}
	if errors.Is(err, peercall.ErrUnreachable) {
		return record{}, err
	}

	// It does not send policies with keys in a cluster without a secret, however often it is asked.
	return record{Own: &diff.Deployment{Unchecked: true}}, nil
}

// survey is what the owners have answered.
type survey struct {
	// deployments are the owners' own, and those that members have reported to them or to this node.
	deployments []*diff.Deployment
	answers     int
	// complete is set if the silent owners can add nothing.
	complete bool
}

// askOwners asks until the survey is complete. Unless thorough is set, one answer ends the wait.
func (g *Guard) askOwners(ctx context.Context, own *record, thorough bool) survey {
	// A node that has been compared with the cluster speaks for it. One that has just started, as this one has, does not.
	anySpeaksForCluster := func(answers map[string]record) bool {
		for _, r := range answers {
			if !r.Own.Unchecked && len(r.Own.Counters) > 0 {
				return true
			}
		}
		return false
	}
	ask := func(member string) (record, error) { return g.callRecord(ctx, member, nil) }
	answers, silent := poll(ctx, g.options.Owners, ask, func(answers map[string]record) bool {
		return anySpeaksForCluster(answers) || (!thorough && len(answers) > 0)
	})

	var all []*diff.Deployment
	reports := slices.Clone(own.Reports)
	for _, name := range slices.Sorted(maps.Keys(answers)) {
		all = append(all, answers[name].Own)
		reports = append(reports, answers[name].Reports...)
	}
	for _, r := range latestReports(reports) {
		all = append(all, &r.Deployment)
	}
	allAnswered := len(answers) > 0 && len(silent) == 0
	return survey{deployments: all, answers: len(answers), complete: allAnswered || anySpeaksForCluster(answers)}
}

// askClients returns the deployments of the members in the client role that answer.
func (g *Guard) askClients(ctx context.Context) (all []*diff.Deployment) {
	answers := askEach(g.options.Clients(), func(member string) (record, error) { return g.callRecord(ctx, member, nil) })
	for _, name := range slices.Sorted(maps.Keys(answers)) {
		all = append(all, answers[name].Own)
	}
	return all
}

// poll asks members until each has answered, the answers are enough, or patience is over.
func poll[T any](
	ctx context.Context, members func() []string, ask func(string) (T, error), enough func(map[string]T) bool,
) (answers map[string]T, silent []string) {
	answers = make(map[string]T)
	unanswered := func() []string {
		return slices.DeleteFunc(members(), func(name string) bool { _, has := answers[name]; return has })
	}
	giveUp := time.Now().Add(patience)
	for {
		maps.Copy(answers, askEach(unanswered(), ask))
		silent = unanswered()
		if len(silent) == 0 || enough(answers) || time.Now().After(giveUp) || sched.Wait(ctx, retryPause) != nil {
			return answers, silent
		}
	}
}

// askEach asks members at the same time, and returns the answers that are no errors.
func askEach[T any](members []string, ask func(string) (T, error)) map[string]T {
	answers := make(map[string]T)
	var mu sync.Mutex
	var asking sync.WaitGroup
	for _, member := range members {
		asking.Go(func() {
			if answer, err := ask(member); err == nil {
				mu.Lock()
				defer mu.Unlock()
				answers[member] = answer
			}
		})
	}
	asking.Wait()
	return answers
}
