package overrideindex

import (
	"encoding/json"

	"github.com/cespare/xxhash/v2"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/cluster/overrides"
	"github.com/murmurate/murmurate/internal/durable"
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
		return (*salts)[policyName].salt
	}
	return 0
}

type saltedReset struct {
	Reset
	salt uint64
}

// Scope returns the scope of a policy's counters after r. Concurrent resets can share a generation, so
// that neither deletes the counters of the other.
func (r Reset) Scope(policyName string) durable.Scope {
	return durable.Scope{Policy: xxhash.Sum64String(policyName), Generation: r.Counter}
}

// Scope returns the current scope of a policy's counters. Call it after Salt: if a reset comes in
// between, a dead counter is then kept, whereas the other order would have a live one deleted.
func (ix *Index) Scope(policyName string) durable.Scope {
	var latest Reset
	if salts := ix.salts.Load(); salts != nil {
		latest = (*salts)[policyName].Reset
	}
	return latest.Scope(policyName)
}

// Generations returns the Scope.Generation of each policy that was reset, by its Scope.Policy.
func (ix *Index) Generations() map[uint64]uint64 {
	salts := ix.salts.Load()
	if salts == nil {
		return nil
	}
	generations := make(map[uint64]uint64, len(*salts))
	for name, latest := range *salts {
		scope := latest.Scope(name)
		generations[scope.Policy] = scope.Generation
	}
	return generations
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
	salts := make(map[string]saltedReset, len(ix.resets))
	for _, r := range ix.resets {
		salts[r.value.Reset] = saltedReset{r.reset(), ix.SaltOf(r.reset())}
	}
	ix.salts.Store(&salts)
}
