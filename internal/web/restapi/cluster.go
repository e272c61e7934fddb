package restapi

import (
	"net/http"

	"github.com/murmurate/murmurate/internal/web/problem"
	"github.com/murmurate/murmurate/policy"
)

// ClusterStatus is the response to GET /v1/cluster. See httpapi.ClusterStatus.
type ClusterStatus struct {
	Self      string         `json:"self"`
	Digest    string         `json:"digest"`
	Members   []MemberStatus `json:"members"`
	Owner     string         `json:"owner,omitempty"`
	MadeOwner string         `json:"made_owner,omitempty"`
}

// MemberStatus is one member in a [ClusterStatus]. See httpapi.MemberStatus.
type MemberStatus struct {
	ID        string  `json:"id"`
	Address   string  `json:"address"`
	State     string  `json:"state"`
	Reachable bool    `json:"reachable"`
	Version   string  `json:"version"`
	Owned     float64 `json:"owned"`
	Keys      *int    `json:"keys"`
	Role      string  `json:"role,omitempty"`
}

// clusterStatus serves GET /v1/cluster.
func (a *API) clusterStatus(w http.ResponseWriter, r *http.Request) {
	status, err := a.clusterQuery(r)
	if err != nil {
		problem.Write(w, problem.Of(err))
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
		return ClusterStatus{}, problem.Invalid("key", "must be given beside policy: the owner depends on both")
	case query.Has("key") && name == "":
		return ClusterStatus{}, problem.Invalid("policy", "must be given beside key: the owner depends on both")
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
