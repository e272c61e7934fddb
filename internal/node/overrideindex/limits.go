package overrideindex

import (
	"slices"

	"github.com/murmurate/murmurate/limiter"
)

// maxNetworkSizes bounds the limits of networks that differ only in their size. It is above the number
// that a lookup peeks at.
const maxNetworkSizes = 128

// networkSummary describes the overrides for all networks of one policy.
type networkSummary struct {
	limits []limiter.Limit
	blocks bool
}

// Limits returns the limits of the overrides that can apply to the key with subject s: its own, and those
// of networks. Every counter that a network can have is among them, but not every count.
func (ix *Index) Limits(policyName string, s limiter.Subject) (limits []limiter.Limit) {
	ix.mu.Lock()
	defer ix.mu.Unlock()
	for _, r := range ix.names[overrideName{policyName, s}] {
		limits = append(limits, r.Limits()...)
	}
	return append(limits, ix.networksLocked(policyName).limits...)
}

// BlocksNetwork reports whether an override of the policy blocks a network.
func (ix *Index) BlocksNetwork(policyName string) bool {
	ix.mu.Lock()
	defer ix.mu.Unlock()
	return ix.networksLocked(policyName).blocks
}

// networksLocked returns the summary of a policy's networks. It reads the overrides only if one of those has changed.
func (ix *Index) networksLocked(policyName string) networkSummary {
	summary, isKnown := ix.networks[policyName]
	if isKnown || ix.counts[policyName] == 0 {
		return summary
	}

	var withLimits []*Entry
	for _, r := range ix.all {
		if r.value.Policy != policyName || !r.isForNetwork() {
			continue
		}
		summary.blocks = summary.blocks || r.Override.Blocked
		if r.Override.SetsLimits() {
			withLimits = append(withLimits, r)
		}
	}
	slices.SortFunc(withLimits, ByKey) // so that all nodes choose the same
	forms := limiter.NewLimitForms(maxNetworkSizes)
	for _, r := range withLimits {
		forms.Add(r.Limits()...)
	}
	summary.limits = forms.Limits
	ix.networks[policyName] = summary
	return summary
}

// forgetNetworksLocked drops the summary that r has outdated by being added or removed.
func (ix *Index) forgetNetworksLocked(r *Entry) {
	// Callers make up the names of inline policies, so one without overrides must leave nothing behind.
	if r.isForNetwork() || ix.counts[r.value.Policy] == 0 {
		delete(ix.networks, r.value.Policy)
	}
}

func (r *Entry) isForNetwork() bool { return r.value.Network != (networkSize{}) }
