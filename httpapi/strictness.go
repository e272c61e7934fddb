package httpapi

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"net/http"

	"github.com/murmurate/murmurate/policy"
)

// strictnessHeader asks which policies are strict. Its value is the version that the caller already has.
const strictnessHeader = "X-Murmurate-Strictness"

// strictness tells a client without a matcher which checks it must deny while no node answers.
type strictness struct {
	version string
	// These are the JSON field of a response, without and with the names of the policies.
	brief, full []byte
}

// newStrictness lists the ordinary policies too. A client can then tell them from a policy that a reload
// has added since, which may be strict.
func newStrictness(set *policy.Set) *strictness {
	lists := struct {
		Version  string   `json:"version"`
		Strict   []string `json:"strict"`
		Ordinary []string `json:"ordinary"`
	}{Strict: []string{}, Ordinary: []string{}}
	policies := set.Policies()
	for i := range policies {
		p := &policies[i]
		if policy.IsStrict(p) {
			lists.Strict = append(lists.Strict, p.Name)
		} else {
			lists.Ordinary = append(lists.Ordinary, p.Name)
		}
	}

	// The version is a hash, so that all nodes with the same policies have the same one.
	names, _ := json.Marshal(lists) // strings cannot fail
	sum := sha256.Sum256(names)
	lists.Version = hex.EncodeToString(sum[:8])
	full, _ := json.Marshal(lists)
	return &strictness{
		version: lists.Version,
		brief:   []byte(`"strictness":{"version":"` + lists.Version + `"}`),
		full:    append([]byte(`"strictness":`), full...),
	}
}

// strictnessField returns the JSON field to add to the response to a check, or nil if the caller has not asked for it.
// A caller that is up to date still gets the version, by which it tells this node from one of release 0.7.
func (a *API) strictnessField(r *http.Request) []byte {
	known := r.Header[strictnessHeader]
	if len(known) == 0 {
		return nil
	}
	s := a.outlineOfPolicies().strictness()
	if known[0] == s.version {
		return s.brief
	}
	return s.full
}
