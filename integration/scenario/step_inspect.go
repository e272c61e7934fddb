package scenario

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/murmurate/murmurate/cluster"
)

type advance struct{ time time.Duration }

func parseAdvance(in *args) step {
	return &advance{in.duration("how long", in.argument("how long"))}
}

func (a *advance) run(r *run) (answer, error) {
	r.sleep(a.time)
	return nil, nil
}

func parseAwait(in *args) step {
	switch what := in.argument("what to wait for"); what {
	case "load":
		if key := in.option("of", ""); key != "" {
			return awaitLoad{key}
		}
		return awaitLoads{}
	case "health":
		return awaitHealth{}
	case "rested":
		return awaitRested{}
	case "balance":
		return awaitBalance{}
	case "agree":
		return &awaitAgree{in.within()}
	case "owner":
		return &awaitOwner{ownerOf: parseOwnerOf(in), owner: in.node("the owner"), within: in.within()}
	default:
		in.errorf("cannot wait for %q: agree, health, rested, balance, owner or load", what)
		return nil
	}
}

func (in *args) within() time.Duration {
	return in.duration("within", in.option("within", agreeWithin.String()))
}

// agreePoll is how often the await commands test their condition.
const agreePoll = 10 * time.Millisecond

// awaitAgree waits until all members agree and, unless there is a fault, are connected.
type awaitAgree struct{ within time.Duration }

func (a *awaitAgree) run(r *run) (answer, error) {
	began := time.Now()
	differ := ""
	err := r.await(a.within, agreePoll, "the members agree", func() bool {
		r.mu.Lock()
		defer r.mu.Unlock()
		differ = r.health.disagreement()
		return differ == "" && (r.health.faulty() || r.health.connected())
	})
	if err != nil {
		return nil, fmt.Errorf("%w: %s", err, cmp.Or(differ, r.conditions()))
	}
	var said answer
	said.add("after", time.Since(began))
	return said, err
}

// restEndsIn is how long an owner that was slow may stay without keys: 10 s of normal round trips, and two handoffs.
const restEndsIn = 15 * time.Second

// awaitRested waits until the cluster has got over slow nodes: each owner has keys, and failovers take their usual time.
type awaitRested struct{}

func (awaitRested) run(r *run) (answer, error) {
	hasRested := false
	return nil, r.await(restEndsIn, agreePoll, "every owner has keys, and the lease is short", func() bool {
		r.mu.Lock()
		defer r.mu.Unlock()
		if r.health.anyOwnerRests() {
			hasRested = true
			return false
		}
		return r.leases.isUsual() && (!hasRested || r.health.connected())
	})
}

// awaitHealth waits until the cluster is healthy, so that I1 holds.
type awaitHealth struct{}

func (awaitHealth) run(r *run) (answer, error) {
	return nil, r.await(agreeWithin+settleTime+mergeTime, checkInterval, "all is well", r.healthy)
}

// conditions lists the nodes' failing readiness conditions.
func (r *run) conditions() string {
	var said []string
	for _, m := range r.running() {
		for _, c := range m.node.Readiness().Conditions {
			if !c.OK {
				said = append(said, fmt.Sprintf("%s %s: %s", m.name, c.Name, c.Detail))
			}
		}
	}
	return strings.Join(said, "; ")
}

// ownerOf asks one node who owns a key.
type ownerOf struct {
	key, policy string
	via         via
}

func parseOwner(in *args) step { o := parseOwnerOf(in); return &o }

func parseOwnerOf(in *args) ownerOf {
	return ownerOf{in.argument("the key"), in.option("policy", ""), in.via()}
}

func (o *ownerOf) run(r *run) (answer, error) {
	owner, err := o.ask(r, r.key(o.key))
	return answer{{name: owner}}, err
}

func (o *ownerOf) ask(r *run, key string) (string, error) {
	p, err := r.policy(o.policy)
	if err != nil {
		return "", err
	}
	nodes, err := r.candidates(o.via)
	if err != nil {
		return "", err
	}
	owner, err := nodes[0].node.OwnerOf(p.Name, key)
	if owner == "" {
		owner = "nobody"
	}
	return owner, err
}

// awaitOwner waits until a node names the given member as a key's owner.
type awaitOwner struct {
	ownerOf
	owner  string
	within time.Duration
}

func (a *awaitOwner) run(r *run) (answer, error) {
	var failed error
	err := r.await(a.within, time.Millisecond, "the key has the owner "+a.owner, func() bool {
		var owner string
		owner, failed = a.ask(r, r.key(a.key))
		return failed != nil || owner == a.owner
	})
	return nil, errors.Join(failed, err)
}

// bindKey makes a name stand for the first of NAME0, NAME1, ... that a node
// owns.
type bindKey struct {
	ownerOf
	owner string
}

func parseKey(in *args) step {
	b := &bindKey{ownerOf: ownerOf{key: in.argument("the key"), policy: in.option("policy", "")}}
	b.owner = in.nodeName(in.option("owner", ""))
	if b.owner == "" {
		in.errorf("owner is missing")
	}
	return b
}

// maxKeysTried is far more than it takes to find a key of a node among many.
const maxKeysTried = 10_000

func (b *bindKey) run(r *run) (answer, error) {
	for i := range maxKeysTried {
		key := fmt.Sprint(b.key, i)
		owner, err := b.ask(r, key)
		if err != nil {
			return nil, err
		}
		if owner == b.owner {
			r.keys[b.key] = key
			return answer{{name: key}}, nil
		}
	}
	return nil, fmt.Errorf("%s owns none of %s0 to %s%d", b.owner, b.key, b.key, maxKeysTried-1)
}

// inspectNode is a step that outputs one node's state.
type inspectNode struct {
	via    via
	report func(*member) answer
}

func (o *inspectNode) run(r *run) (answer, error) {
	nodes, err := r.candidates(o.via)
	if err != nil {
		return nil, err
	}
	return o.report(nodes[0]), nil
}

func parseMembers(in *args) step { return &inspectNode{in.via(), members} }

// members lists the members that m knows, each with its state or as unreachable.
func members(m *member) answer {
	var a answer
	for _, status := range m.node.Members() {
		state := status.State.String()
		if !status.Reachable && status.Role != cluster.RoleClient {
			state = "unreachable"
		}
		a.add(status.ID, state)
	}
	return a
}

func parseReadiness(in *args) step { return &inspectNode{in.via(), readiness} }

// readiness reports whether m is ready, and each of its conditions.
func readiness(m *member) answer {
	var a answer
	ready := m.node.Readiness()
	if ready.Ready {
		a.word("ready")
	} else {
		a.word("unready")
	}
	if ready.Alone {
		a.word("alone")
	}
	for _, c := range ready.Conditions {
		value := "ok"
		if !c.OK {
			value = "not_ok"
		}
		a.add(c.Name, value)
	}
	return a
}

// compareDigests outputs whether all running nodes have the same digest.
type compareDigests struct{}

func parseDigest(*args) step { return compareDigests{} }

func (compareDigests) run(r *run) (answer, error) {
	nodes, err := r.candidates(via{all: true})
	if err != nil {
		return nil, err
	}
	for _, m := range nodes[1:] {
		if m.node.Digest() != nodes[0].node.Digest() {
			return answer{{name: "different"}}, nil
		}
	}
	return answer{{name: "equal"}}, nil
}

// forwards outputs the outcomes of the calls that were forwarded since the last such step.
type forwards struct{ via via }

func parseForwards(in *args) step { return &forwards{in.via()} }

func (f *forwards) run(r *run) (answer, error) {
	nodes, err := r.candidates(f.via)
	if err != nil {
		return nil, err
	}
	var a answer
	for _, outcome := range cluster.Forwards() {
		n := 0
		for _, m := range nodes {
			n += m.forwards.unreported(outcome)
		}
		a.add(string(outcome), n)
	}
	return a, nil
}
