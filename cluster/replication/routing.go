package replication

import (
	"github.com/murmurate/murmurate/cluster/ownership"
	"github.com/murmurate/murmurate/limiter"
)

// routing is what a check needs to know. It is immutable.
type routing struct {
	*ownership.Authority
	owned [2]*limiter.Table // by ownership.Scope
}

// inCluster reports whether the node has founded a cluster, or has the configuration of one.
func (r *routing) inCluster() bool { return r.Config(ownership.Primary).Epoch > 0 }

// configs returns the configurations that the node has, a provisional one first.
func (r *routing) configs() []*ownership.Config {
	if c := r.Config(ownership.Provisional); c != nil {
		return []*ownership.Config{c, r.Config(ownership.Primary)}
	}
	return []*ownership.Config{r.Config(ownership.Primary)}
}

// sameConfigs reports whether r and other have the same configuration in both scopes.
func (r *routing) sameConfigs(other *routing) bool {
	return r.Config(ownership.Primary) == other.Config(ownership.Primary) &&
		r.Config(ownership.Provisional) == other.Config(ownership.Provisional)
}

// member returns a member's entry in either configuration, or nil.
func (r *routing) member(id ownership.ID) *ownership.Member {
	if c := r.Config(ownership.Provisional); c != nil && c.Member(id) != nil {
		return c.Member(id)
	}
	return r.Config(ownership.Primary).Member(id)
}

// name returns the name of a member, or "".
func (r *routing) name(id ownership.ID) string {
	if m := r.member(id); m != nil {
		return m.Name
	}
	return r.NewcomerName(id)
}

// lists reports whether either configuration has a member of that name that has not left.
func (r *routing) lists(name string) bool {
	for _, c := range r.configs() {
		for i := range c.Members {
			m := &c.Members[i]
			if m.Name == name && m.Status != ownership.Left {
				return true
			}
		}
	}
	return false
}

// leased reports whether the node has a lease in either scope.
func (r *routing) leased(now ownership.Time) bool {
	return r.HasLease(ownership.Primary, now) || r.HasLease(ownership.Provisional, now)
}
