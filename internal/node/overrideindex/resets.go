package overrideindex

import (
	"encoding/json"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/cluster/overrides"
	"github.com/murmurate/murmurate/limiter"
)

// ResetRecord returns the record that resets all counters of a policy. A policy has one
// such record, and each time it is set, its new version gives the policy a new salt.
//
// The subject does not depend on the cluster's identity key. A policy's name is no secret,
// and the record never expires, so it must remain valid when that key changes.
func ResetRecord(policyName string) (s limiter.Subject, value []byte) {
	value, _ = json.Marshal(overrideValue{Reset: policyName}) // a string cannot fail
	return cluster.Identity{}.Subject("policy reset", policyName), value
}

// IsReset reports whether o is a ResetRecord.
func IsReset(o overrides.Override) bool {
	v, _, err := decodeOverride(o.Value)
	return err == nil && v.Reset != ""
}

// Salt returns the number to mix into the subjects of a policy's counters. It is 0
// until the policy is reset, and different after each reset.
func (ix *Index) Salt(policyName string) uint64 {
	if salts := ix.salts.Load(); salts != nil {
		return (*salts)[policyName]
	}
	return 0
}

// addReset puts a reset record in force. The caller holds ix.mu.
func (ix *Index) addReset(r *Entry) {
	ix.resets[r.Record.Subject] = r
	ix.publishSalts()
}

// dropReset forgets the reset record with subject s, if there is one. Nobody removes such
// a record, but it can be lost like any other after a network split of more than a day.
// All nodes must then agree that it is gone. The caller holds ix.mu.
func (ix *Index) dropReset(s limiter.Subject) {
	if ix.resets[s] != nil {
		delete(ix.resets, s)
		ix.publishSalts()
	}
}

func (ix *Index) publishSalts() {
	salts := make(map[string]uint64, len(ix.resets))
	for _, r := range ix.resets {
		salts[r.value.Reset] = ix.SaltOf(r.reset())
	}
	ix.salts.Store(&salts)
}
