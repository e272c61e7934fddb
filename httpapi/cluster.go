package httpapi

import (
	"net/http"

	"github.com/murmurate/murmurate/httpapi/response"
	"github.com/murmurate/murmurate/policy"
)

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

// clusterStatus serves GET /v1/cluster.
func (a *API) clusterStatus(w http.ResponseWriter, r *http.Request) {
	status, err := a.clusterQuery(r)
	if err != nil {
		response.WriteProblem(w, response.ProblemOf(err))
		return
	}
	writeJSON(w, status)
}

// clusterQuery validates the query of r and returns the status that it asks for.
func (a *API) clusterQuery(r *http.Request) (ClusterStatus, error) {
	query := r.URL.Query()
	name := query.Get("policy")
	key := query.Get("key")
	switch {
	case query.Has("policy") && !query.Has("key"):
		return ClusterStatus{}, response.Invalid("key", "must be given beside policy: the owner depends on both")
	case query.Has("key") && name == "":
		return ClusterStatus{}, response.Invalid("policy", "must be given beside key: the owner depends on both")
	case query.Has("key"):
		if err := policy.CheckKey(key); err != nil {
			return ClusterStatus{}, err
		}
	}
	if key != "" {
		if err := a.policiesFor(name).mayLack(name); err != nil {
			return ClusterStatus{}, err
		}
	}
	status, err := a.cluster(name, key)
	if err != nil || key == "" {
		return status, err
	}
	status.MadeOwner, err = a.derivedKeyOwner(name, key)
	return status, err
}

// derivedKeyOwner returns the owner of the key that the named policy derives from key, or ""
// if it derives none.
func (a *API) derivedKeyOwner(policyName, key string) (string, error) {
	keys, err := a.policiesFor(policyName).LookupKeys(policyName, key)
	if err != nil || len(keys) < 2 {
		return "", err
	}
	status, err := a.cluster(policyName, keys[1])
	return status.Owner, err
}
