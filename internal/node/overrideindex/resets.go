package overrideindex

import (
	"bytes"
	"encoding/json"
	"slices"

	"github.com/cespare/xxhash/v2"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/cluster/ledger"
	"github.com/murmurate/murmurate/cluster/overrides"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// maxEarlierResets bounds the resets that a record lists. They are needed until the owners have deleted
// the counters that they have cleared, which takes about a minute.
const maxEarlierResets = 100

// ResetRecord returns the record that resets all counters of a policy. A policy has one
// such record, and each time it is set, its new version gives the policy a new salt.
// earlier is the result of [Index.RecentResets].
//
// The subject does not depend on the cluster's identity key. A policy's name is no secret,
// and the record never expires, so it must remain valid when that key changes.
func ResetRecord(policyName string, earlier ...uint64) (s limiter.Subject, value []byte) {
	earlier = earlier[max(len(earlier)-maxEarlierResets, 0):]
	value, _ = json.Marshal(overrideValue{Reset: policyName, Earlier: earlier}) // strings and numbers cannot fail
	return cluster.Identity{}.Subject("policy reset", policyName), value
}

// IsReset reports whether o is a ResetRecord.
func IsReset(o overrides.Override) bool { return IsResetValue(o.Value) }

// IsResetValue is IsReset for the value alone. It is called for every record that a peer sends, so it
// decodes nothing. Every release begins the value alike.
func IsResetValue(value []byte) bool {
	return bytes.HasPrefix(value, []byte(`{"policy":"","reset":`))
}

// Salt returns the number to mix into the subjects of a policy's counters. It is 0
// until the policy is reset, and different after each reset.
func (ix *Index) Salt(policyName string) uint64 {
	if salts := ix.salts.Load(); salts != nil {
		return (*salts)[policyName].salt
	}
	return 0
}

// InlineSalt is Salt for the inline policy of a limit's name.
func (ix *Index) InlineSalt(limitName string) uint64 {
	if ix.salts.Load() == nil {
		return 0
	}
	return ix.Salt(policy.InlinePrefix + limitName)
}

type saltedReset struct {
	Reset
	salt   uint64
	recent ledger.Resets
}

// Scope returns the scope of a policy's counters after r. Concurrent resets can share a generation, so
// that neither deletes the counters of the other.
func (r Reset) Scope(policyName string) limiter.CounterScope {
	return limiter.CounterScope{Policy: xxhash.Sum64String(policyName), Generation: r.Counter}
}

// Scope returns the current scope of a policy's counters. Call it after Salt: if a reset comes in
// between, a dead counter is then kept, whereas the other order would have a live one deleted.
func (ix *Index) Scope(policyName string) limiter.CounterScope {
	var latest Reset
	if salts := ix.salts.Load(); salts != nil {
		latest = (*salts)[policyName].Reset
	}
	return latest.Scope(policyName)
}

// RecentResets returns those of a policy, including the latest. The caller must not change the result.
func (ix *Index) RecentResets(policyName string) ledger.Resets {
	if salts := ix.salts.Load(); salts != nil {
		return (*salts)[policyName].recent
	}
	return nil
}

// Generations returns the RecentResets of each policy that was reset, by its Scope.Policy.
func (ix *Index) Generations() map[uint64]ledger.Resets {
	salts := ix.salts.Load()
	if salts == nil {
		return nil
	}
	generations := make(map[uint64]ledger.Resets, len(*salts))
	for name, latest := range *salts {
		scope := latest.Scope(name)
		generations[scope.Policy] = latest.recent
	}
	return generations
}

// addResetLocked puts a reset record in force.
func (ix *Index) addResetLocked(r *Entry) {
	ix.resets[r.Record.Subject] = r
	ix.publishSaltsLocked()
}

// dropResetLocked forgets the reset record with subject s, if there is one. Nobody removes such
// a record, but a node withdraws its own when it joins another cluster.
func (ix *Index) dropResetLocked(s limiter.Subject) {
	if ix.resets[s] != nil {
		delete(ix.resets, s)
		ix.publishSaltsLocked()
	}
}

func (ix *Index) publishSaltsLocked() {
	salts := make(map[string]saltedReset, len(ix.resets))
	for _, r := range ix.resets {
		recent := append(slices.Clone(r.value.Earlier), r.reset().Counter)
		salts[r.value.Reset] = saltedReset{r.reset(), ix.SaltOf(r.reset()), recent}
	}
	ix.salts.Store(&salts)
}
