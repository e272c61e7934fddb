package scenario

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/policy"
	"github.com/murmurate/murmurate/testcluster"
)

// startNodes starts the owners n1, n2, ... and the clients c1, c2, ..., and waits until the
// cluster is healthy.
type startNodes struct {
	owners, clients int
	label           string
}

func parseNodes(in *args) step {
	text := in.argument("how many")
	owners, err := strconv.Atoi(text)
	if err != nil || !numberForm.MatchString(text) {
		in.errorf("the number of nodes must be 1 to 999, got %q", text)
	}
	return &startNodes{owners: owners, label: in.option("label", ""), clients: in.number("clients", 0, 0)}
}

func (s *startNodes) run(r *run) (answer, error) {
	for i := range s.owners {
		o := testcluster.NodeOptions{Label: s.label}
		if err := r.start(fmt.Sprint("n", i+1), o); err != nil {
			return nil, err
		}
	}
	for i := range s.clients {
		o := testcluster.NodeOptions{Label: s.label, Role: cluster.RoleClient}
		if err := r.start(fmt.Sprint("c", i+1), o); err != nil {
			return nil, err
		}
	}
	return nil, r.await(agreeWithin, agreePoll, "the nodes are a cluster, ready and healthy", r.healthy)
}

// startNode starts one node.
type startNode struct {
	name    string
	options testcluster.NodeOptions
}

func parseStart(in *args) step {
	s := &startNode{name: in.node("the node")}
	role := in.option("role", string(cluster.RoleOwner))
	s.options.Role = cluster.Role(role)
	if s.options.Role != cluster.RoleOwner && s.options.Role != cluster.RoleClient {
		in.errorf("role must be owner or client, got %q", role)
	}
	s.options.Label = in.option("label", "")
	if text := in.option("join", ""); text != "" {
		s.options.Join = in.nodeList(text)
	}
	return s
}

func (s *startNode) run(r *run) (answer, error) { return nil, r.start(s.name, s.options) }

// start starts a node that is new, or whose last run has ended. It joins the
// others of its cluster unless the options name some.
func (r *run) start(name string, o testcluster.NodeOptions) error {
	r.mu.Lock()
	if r.nodes == nil {
		if err := r.createCluster(); err != nil {
			r.mu.Unlock()
			return err
		}
	}
	m := r.members[name]
	switch {
	case m == nil:
		m = &member{name: name, state: stopped}
		r.members[name] = m
	case m.state == running || m.state == paused:
		r.mu.Unlock()
		return fmt.Errorf("%s runs already", name)
	}
	o.Label = cmp.Or(o.Label, murmurate.DefaultLabel)
	// A killed node that moves to another cluster may stay on its old cluster's ring.
	ghost := m.state == killed && m.options.Label != o.Label
	m.options = o
	r.beginStart(m, ghost)
	r.mu.Unlock()
	r.endStart(m, r.nodes.Start(name, o))
	return nil
}

// createCluster creates the cluster, without nodes. The caller holds r.mu.
func (r *run) createCluster() error {
	if len(r.policies) == 0 {
		r.policies = []policy.Policy{policy.Default()}
	}
	if _, err := policy.NewSet(r.policies...); err != nil {
		return err
	}
	r.cluster.Policies = r.policies
	r.cluster.Observer = func(node string) murmurate.Observer {
		r.mu.Lock()
		defer r.mu.Unlock()
		return &r.members[node].forwards
	}
	r.nodes = testcluster.New(r.t, r.cluster)
	r.health.began = time.Now()
	return nil
}

// beginStart records that m is about to start. The caller holds r.mu.
func (r *run) beginStart(m *member, ghost bool) {
	m.leftUnnoticed = ghost
	m.exit = notExited
	r.health.changing++
	r.health.noteChange(true)
}

// endStart records that m has started as node.
func (r *run) endStart(m *member, node *testcluster.Node) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !slices.Contains(r.names, m.name) {
		r.names = append(r.names, m.name)
	}
	m.node = node
	m.state = running
	r.health.changing--
	r.health.noteChange(true)
}

func (r *run) healthy() bool {
	r.checkInvariants()
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.health.healthy
}
