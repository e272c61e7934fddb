package murmurate

import (
	"context"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/doctor"
	"github.com/murmurate/murmurate/ring"
)

// Status is a snapshot of a node's health.
type Status = cluster.Status

// Status returns a snapshot of the node's health. Its cost does not depend on the number
// of keys.
func (n *Node) Status() Status { return n.impl().Status() }

// Forgotten returns how many counters the node has forgotten because it was full, by policy. All
// inline limits count as "inline", Envoy's rules as "envoy", and policies that the node lacks as "unknown".
func (n *Node) Forgotten() map[string]uint64 { return n.impl().Forgotten() }

// Members lists the members that this node knows, including itself, by name.
func (n *Node) Members() []cluster.MemberStatus { return n.impl().Members() }

// Readiness reports whether the node should receive traffic, and if not, why.
//
// A node with Options.Join is ready when it knows its cluster. It waits for at most 45 s while DNS
// may have given it an old answer, or while members that have its data directory's quotas are missing.
// The condition "settled" says what it waits for. The node answers checks meanwhile.
//
// The condition "setup" is present while a node with Options.DataDir is not ready because its peers
// reject its changed Label or Secret, or because it runs on a copy of a running node's directory.
//
// These conditions describe problems, but do not affect Ready:
//   - "data_dir", with Options.DataDir, fails if the directory cannot be written or was
//     written with another identity key.
//   - "deadline" is present while some owner answers most of this node's checks too late.
//   - "clock" is present while the members' wall clocks differ by more than a second.
//   - "table" is present while the node is full, and so forgets counters or refuses new keys.
func (n *Node) Readiness() cluster.Readiness { return n.impl().Readiness() }

// Digest identifies the assignment of keys to nodes: nodes with equal
// digests agree on every owner.
func (n *Node) Digest() uint64 { return n.impl().View().Digest }

// OwnerOf returns the name of the node that owns key in the named policy, or "" if no owner
// is known. The error is a policy.ErrInput.
func (n *Node) OwnerOf(policyName, key string) (string, error) {
	_, s, err := n.impl().Engine().SubjectOf(policyName, key)
	if err != nil {
		return "", err
	}
	return n.impl().View().OwnerID(s), nil
}

// IsAuthority reports whether this node currently decides key in the named policy with its whole
// limits, as the owner or in place of a lost one. The error is a policy.ErrInput.
func (n *Node) IsAuthority(policyName, key string) (bool, error) {
	_, s, err := n.impl().Engine().SubjectOf(policyName, key)
	if err != nil {
		return false, err
	}
	return n.impl().Decides(ring.Partition(s.Point())), nil
}

// Fingerprint returns the text that stands for key of the named policy in output: "fp:" and 32
// hexadecimal digits. The error is a policy.ErrInput.
func (n *Node) Fingerprint(policyName, key string) (string, error) {
	s, _, err := n.impl().Engine().SubjectOf(policyName, key)
	if err != nil {
		return "", err
	}
	return s.String(), nil
}

// Keys returns the number of counters that this node holds, without replicas.
func (n *Node) Keys() int { return n.impl().Keys() }

// Evict removes a member that is gone for good, so that its keys get a new owner. It takes effect
// on every node that this one reaches.
//
// The errors are cluster.ErrNoMember, cluster.ErrMemberAlive and cluster.ErrMinority. force
// overrides the last, for the survivors of a cluster that has lost its majority. If the others are
// still running elsewhere, both sides then admit every limit in full.
func (n *Node) Evict(id string, force bool) error { return n.impl().Evict(id, force) }

// DoctorReport is the result of [Node.Doctor]. It has these fields:
//
//	// Findings has the warnings first, and then the notes.
//	Findings []struct {
//		Level   string   // "warning", or "note" for what a sound cluster may have on purpose
//		Check   string   // the rule or readiness condition, such as "secret" or "peers"
//		Nodes   []string // the members that have the problem; empty for the whole cluster
//		Setting string   // the path of the setting that causes it, if there is one
//		Problem string
//		Fix     string
//	}
//	Examined    []string          // the members that have answered
//	NotExamined map[string]string // the reason for each other member, by its name
type DoctorReport = doctor.Report

// Doctor reports what is unsafe or failing on any member of the cluster, as `murmurate doctor` does.
// It waits up to 2 s for the members. The report quotes no secret, but it describes the cluster's
// weaknesses, so show it only to administrators.
func (n *Node) Doctor(ctx context.Context) DoctorReport { return n.impl().Doctor(ctx) }
