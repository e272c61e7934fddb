package httpapi

import "github.com/murmurate/murmurate/internal/web/restapi"

// ClusterStatus is the cluster as one node sees it.
type ClusterStatus struct {
	// Self is the id of the node that answers.
	Self string `json:"self"`
	// Digest identifies the placement: nodes with equal digests agree on
	// every owner.
	Digest string `json:"digest"`
	// Members are all members, this node included.
	Members []MemberStatus `json:"members"`
	// Owner is the ID of the owner of the requested key, or empty if no key was requested.
	Owner string `json:"owner,omitempty"`
	// MadeOwner is the ID of the owner of the key that the policy derives from the requested
	// one, such as header:x-api-key=KEY. It is empty if there is no such key.
	MadeOwner string `json:"made_owner,omitempty"`
}

// MemberStatus is one member as the answering node sees it.
type MemberStatus struct {
	// ID is the member's stable id.
	ID string `json:"id"`
	// Address is the host:port of the member's peer listener.
	Address string `json:"address"`
	// State is joining, active or leaving.
	State string `json:"state"`
	// Reachable is whether the answering node's session to it is up.
	Reachable bool `json:"reachable"`
	// Version is the product version it runs.
	Version string `json:"version"`
	// Owned is the fraction of all keys that it owns, from 0 to 1.
	Owned float64 `json:"owned"`
	// Keys is the number of counters it holds, or nil if the answering node does not know.
	Keys *int `json:"keys"`
	// Role is owner or client.
	Role string `json:"role,omitempty"`
}

// Errors of Options.Evict.
var (
	// ErrNoMember means that the cluster has no member with that ID.
	ErrNoMember = restapi.ErrNoMember
	// ErrNotEvicted means that the member is alive, or that too few other members are
	// reachable.
	ErrNotEvicted = restapi.ErrNotEvicted
)

func (s *ClusterStatus) internal() restapi.ClusterStatus {
	status := restapi.ClusterStatus{Self: s.Self, Digest: s.Digest, Owner: s.Owner, MadeOwner: s.MadeOwner}
	if s.Members != nil { // JSON tells an empty list from nil
		status.Members = make([]restapi.MemberStatus, len(s.Members))
	}
	for i, m := range s.Members {
		status.Members[i] = restapi.MemberStatus(m)
	}
	return status
}
