package server

import (
	"errors"
	"fmt"
	"slices"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/httpapi"
)

// clusterOf answers GET /v1/cluster for node.
func clusterOf(node *murmurate.Node) func(policyName, key string) (httpapi.ClusterStatus, error) {
	return func(policyName, key string) (httpapi.ClusterStatus, error) {
		status := httpapi.ClusterStatus{
			Self:   node.Name(),
			Digest: fmt.Sprintf("%016x", node.Digest()),
		}
		if key != "" {
			owner, err := node.OwnerOf(policyName, key)
			if err != nil {
				return httpapi.ClusterStatus{}, err
			}
			status.Owner = owner
		}
		for _, m := range node.Members() {
			status.Members = append(status.Members, memberOf(node, m))
		}
		return status, nil
	}
}

func memberOf(node *murmurate.Node, m cluster.MemberStatus) httpapi.MemberStatus {
	status := httpapi.MemberStatus{
		ID:        m.ID,
		Address:   m.Address,
		State:     m.State.String(),
		Reachable: m.Reachable,
		Version:   m.Version,
		Owned:     m.Owned,
		Role:      string(m.Role),
	}
	if m.ID == node.Name() { // the others' counters are not gossiped
		keys := node.Keys()
		status.Keys = &keys
	}
	return status
}

// evictFrom serves evictions from node's cluster.
func evictFrom(node *murmurate.Node) func(id string, force bool) error {
	return func(id string, force bool) error {
		err := node.Evict(id, force)
		switch {
		case errors.Is(err, cluster.ErrNoMember):
			return fmt.Errorf("%w: %w", httpapi.ErrNoMember, err)
		case errors.Is(err, cluster.ErrMemberAlive), errors.Is(err, cluster.ErrMinority):
			return fmt.Errorf("%w: %w", httpapi.ErrNotEvicted, err)
		}
		return err
	}
}

// Readiness reports whether the node should be sent requests, as GET /readyz does. It is
// false from the start of Drain. A failed reload does not affect it, because the previous
// configuration stays in effect.
func (s *Server) Readiness() httpapi.Readiness {
	r := s.node.Readiness()
	own, ready := s.ownConditions()
	r.Ready = r.Ready && ready
	r.Conditions = slices.Concat(r.Conditions, own)
	return r
}

// ownConditions returns the conditions that the server adds to the node's, and whether they let it be ready.
func (s *Server) ownConditions() (conditions []httpapi.Condition, ready bool) {
	ready = !s.draining.Load()
	if !ready {
		conditions = append(conditions, httpapi.Condition{Name: "draining", Detail: "this node is shutting down"})
	}
	conditions = append(conditions, s.reloads.condition())
	if s.rules != nil {
		c, rulesReady := s.rules.Readiness()
		conditions = append(conditions, c)
		ready = ready && rulesReady
	}
	return conditions, ready
}
