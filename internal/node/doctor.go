package node

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/doctor"
	"github.com/murmurate/murmurate/internal/node/identitykey"
	"github.com/murmurate/murmurate/internal/node/peercall"
	"github.com/murmurate/murmurate/internal/resources"
)

const (
	doctorService = "doctor"
	// doctorTimeout is how long a report waits for a member.
	doctorTimeout = 2 * time.Second
)

// Doctor has every member examine itself, and merges their findings.
func (n *Node) Doctor(ctx context.Context) doctor.Report {
	var distances map[string]time.Duration
	var probing sync.WaitGroup
	probing.Go(func() { distances = n.calls.Distant(ctx, doctor.NearRoundTrip, doctorTimeout) })
	var abandoned []doctor.Finding
	probing.Go(func() { abandoned = n.abandonedOverrides(ctx) })
	replies := n.calls.CallAll(ctx, doctorService, nil, doctorTimeout)
	probing.Wait()

	gossiped := make(map[string]cluster.MemberStatus)
	for _, m := range n.Members() {
		gossiped[m.ID] = m
	}
	digests := n.policyDigests()

	var members []doctor.Member
	for _, r := range replies {
		status := gossiped[r.Member]
		m := doctor.Member{
			Name: r.Member, Version: status.Version, Policies: digests[r.Member],
			Owner: status.Role == cluster.RoleOwner && status.State == cluster.StateActive && !n.isGuest(r.Member),
			Self:  r.Member == n.Name(), Distance: distances[r.Member],
		}
		m.Examination, m.NotExamined = readExamination(r)
		members = append(members, m)
	}
	report := doctor.NewReport(members)
	report.Findings = append(report.Findings, abandoned...) // notes come last
	return report
}

// readExamination decodes a member's reply, or says why there is none and what to do instead.
func readExamination(r peercall.Reply) (e doctor.Examination, whyNot string) {
	err := r.Err
	if err == nil {
		err = json.Unmarshal(r.Body, &e)
	}
	switch {
	case errors.Is(err, peercall.ErrNoService):
		return e, "it is still starting; try again"
	case errors.Is(err, peercall.ErrUnreachable):
		return e, "it did not answer; check that it is running, and that its peer port is open to the other nodes"
	case err != nil:
		return e, err.Error() + "; try again"
	}
	return e, ""
}

// SetServerFindings adds the results of find to each examination of this node. It is for the
// server around the node, which knows the listeners and the configuration.
func (n *Node) SetServerFindings(find func() []doctor.Finding) { n.serverFindings.Store(&find) }

// serveDoctor examines this node for a member of the cluster.
func (n *Node) serveDoctor(context.Context, string, []byte) ([]byte, error) {
	o := &n.options
	hasDisk := o.DataDir != ""
	isOwner := n.View().Role == cluster.RoleOwner && !n.isGuest(n.Name())
	settings := doctor.Node{
		Alone: o.Alone, Sealed: n.sealed.Load(), Owner: isOwner, NoStandby: o.NoStandby, DataDir: o.DataDir, Policies: n.Policies(),
		KeepsState: n.keepsState() && n.isOnlyOwner(),
		Secret:     o.Secret, SecondarySecret: o.SecondarySecret, IdentityKey: o.IdentityKey, PublicIdentity: identitykey.IsPublic(o.IdentityKey),
	}
	ceiling, limited := resources.Ceiling()
	memory := doctor.Memory{MaxKeys: int64(n.tables.MaxKeys), KeysThatFit: ceiling.Keys(hasDisk), Limited: limited}

	found := slices.Concat(n.failedConditions(), n.outdatedSeeds(), settings.Findings(), doctor.Protection(settings.Policies), memory.Findings())
	if inMiddleware := n.limitScope.WideProxies.Load(); inMiddleware != nil {
		found = append(found, *inMiddleware...)
	}
	if find := n.serverFindings.Load(); find != nil {
		found = append(found, (*find)()...)
		found = append(found, n.serverWithoutPolicies()...)
	}
	return json.Marshal(doctor.Examination{Findings: found, HasDisk: hasDisk})
}

// serverWithoutPolicies returns a note if this server has no policies although other members have. An
// application with only one-line limits is often like that, but a server may have lost its configuration.
func (n *Node) serverWithoutPolicies() []doctor.Finding {
	digests := n.policyDigests()
	if _, hasPolicies := digests[n.Name()]; hasPolicies || len(digests) == 0 {
		return nil
	}
	return []doctor.Finding{{
		Level: doctor.Note, Check: "policies", Setting: "policies",
		Problem: "the server has only the built-in policy, so it does not apply the other members' policies to its checks",
		Fix:     "if applications or gateways check those policies here, give it the same policies",
	}}
}

// outdatedSeeds returns a finding if the node is in a cluster that its seeds did not lead to.
func (n *Node) outdatedSeeds() []doctor.Finding {
	if n.members == nil || !n.members.JoinedWithoutSeeds() {
		return nil
	}
	return []doctor.Finding{{
		Level: doctor.Warning, Check: "seeds", Setting: "cluster.join",
		Problem: "no address in cluster.join has answered, so a node with an empty data directory would not find this cluster",
		Fix:     "list the members' current addresses in cluster.join, or a DNS name that resolves to them",
	}}
}

// failedConditions returns a finding for each readiness condition that fails.
func (n *Node) failedConditions() (found []doctor.Finding) {
	r := n.Readiness()
	for _, c := range r.Conditions {
		switch {
		case c.Name == "data_dir" && n.data.HasOtherKey():
			f := doctor.Condition(c.Name, c.Detail)
			f.Setting = "cluster.identity_key"
			f.Fix = "give all nodes the identity key that wrote the data; see docs/reference/failures.md#another-identity-key"
			found = append(found, f)
		case c.Name == "peers" && !c.OK:
			f := doctor.Condition(c.Name, c.Detail)
			if link := n.driver.BrokenLink(); link != "" {
				f.Fix = link
			}
			found = append(found, f)
		case !c.OK:
			found = append(found, doctor.Condition(c.Name, c.Detail))
		case c.Name == "joined" && r.Alone: // it passes so that the first node of a cluster can become ready
			found = append(found, doctor.Condition(c.Name, "the node has found no other owner, and serves "+c.Detail))
		}
	}
	return found
}
