package doctor

import (
	"fmt"
	"slices"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// Node has the settings that every node has, whether it is a daemon or embedded.
type Node struct {
	// Alone is set if the node opens no ports for other nodes.
	Alone bool
	// Sealed is set if the node lets no other join, because it has tokens but no secret.
	Sealed bool
	// Owner is set unless the node has the client role.
	Owner                                bool
	Secret, SecondarySecret, IdentityKey string
	// PublicIdentity is set if IdentityKey is the development key or one from the manual, as text or exported.
	PublicIdentity bool
	NoStandby      bool
	DataDir        string
	// KeepsState is set if the node is the only owner, and has a state directory.
	KeepsState bool
	Policies   *policy.Set
}

// Findings returns what is unsafe about the settings.
func (n Node) Findings() []Finding {
	found := n.secretFindings()
	if n.Owner && n.NoStandby && !n.Alone {
		found = append(found, Finding{
			Level: Warning, Check: "standby", Setting: "cluster.standby",
			Problem: "counters have no second copy, so no node can take them over after a crash",
			Fix:     "remove cluster.standby: false (Options.NoStandby in Go)",
		})
	}
	if n.Owner && n.DataDir == "" {
		// A state directory is enough for all but quotas.
		if f := n.missingDisk(); f.Level != Note || !n.KeepsState {
			found = append(found, f)
		}
	}
	return found
}

func (n Node) secretFindings() (found []Finding) {
	add := func(level, setting, problem, fix string) {
		found = append(found, Finding{Level: level, Check: "secret", Setting: setting, Problem: problem, Fix: fix})
	}
	const rotation = "docs/reference/security.md#rotating-the-secret"
	if n.Sealed && n.IdentityKey == "" {
		add(Warning, "cluster.secret",
			"the node has tokens but no secret, so receipts and concurrency leases can be forged, and no other node can join",
			"set cluster.secret to the output of "+generate+"; to keep existing counts, see docs/reference/security.md#the-clusters-secret")
	}
	if n.Secret == "" && !n.Alone && !n.Sealed {
		add(Warning, "cluster.secret",
			"the cluster has no secret, so any process that reaches the gossip port can join it",
			"give every node the same cluster.secret (Options.Secret in Go) from "+generate+
				"; to keep existing counts, see docs/reference/security.md#the-clusters-secret")
	}
	if guessable(n.Secret) {
		add(Warning, "cluster.secret",
			"the cluster's secret is easy to guess, and whoever has it can join and reset counters",
			"replace it with the output of "+generate+"; for a running cluster, see "+rotation)
	}
	if n.SecondarySecret != "" {
		level := Note
		if guessable(n.SecondarySecret) {
			level = Warning
		}
		add(level, "cluster.secondary_secret", "a second secret is still accepted", "finish the rotation; see "+rotation)
	}
	if n.PublicIdentity || guessable(n.IdentityKey) {
		add(Warning, "cluster.identity_key",
			"the identity key is public or easy to guess, so receipts and concurrency leases can be forged",
			"replace it with the output of "+generate+", which starts all counts from zero; see docs/reference/security.md#changing-the-identity-key")
	}
	return found
}

const setDataDir = "set node.data_dir (Options.DataDir in Go) to a directory on a persistent disk"

// missingDisk is a warning only if there are quotas. Other limits recover soon after their counts are lost.
func (n Node) missingDisk() Finding {
	f := Finding{
		Level: Note, Check: "disk", Setting: "node.data_dir",
		Problem: "there is no data directory, so counts and run-time overrides are lost if all nodes stop",
		Fix:     "if they must survive that, " + setDataDir,
	}
	policies := n.Policies.Policies()
	for i := range policies {
		if hasQuota(&policies[i]) {
			f.Level = Warning
			f.Problem = fmt.Sprintf("there is no data directory, so the quotas of policy %q can start from zero if all nodes stop", policies[i].Name)
			f.Fix = setDataDir + ", and make the quotas durable"
			break
		}
	}
	return f
}

func hasQuota(p *policy.Policy) bool {
	limits := slices.Clone(p.Limits)
	for i := range p.Tiers.Sets {
		limits = append(limits, p.Tiers.Sets[i].Limits...)
	}
	return slices.ContainsFunc(limits, func(l limiter.Limit) bool { return l.Algorithm == limiter.Quota })
}
