package murmurate

import (
	"context"
	"io"
	"time"

	"github.com/murmurate/murmurate/internal/base/plaintext"
	"github.com/murmurate/murmurate/internal/store/backupfile"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/policy"
)

// PeekTarget reads the counters of t and charges nothing. If t.Key can mean several
// keys, the decision shows the most used counter of each limit. The errors are Check's.
func (n *Node) PeekTarget(ctx context.Context, t policy.Target) (policy.Counters, error) {
	return n.impl().Engine().PeekTarget(ctx, meant(ctx, t))
}

// ResetTarget clears the counters and cooldowns of t, including those under the limits
// of tiers and overrides. Counters.NotFound reports that there were none. After an error
// other than policy.ErrInput, nothing is known to be reset. Another node that has just
// denied the key may keep doing so for up to a second.
//
// It deletes the usage of a durable, soft, lifetime or money limit only if t.Limit names that
// limit, and then reports it in Counters.Cleared. Otherwise Counters.Kept names such limits, and the
// reset only ends their cooldowns. If the policy has no others, and the key is neither banned nor
// paused, the error is a policy.ErrInput.
func (n *Node) ResetTarget(ctx context.Context, t policy.Target) (policy.Counters, error) {
	return n.impl().Engine().ResetTarget(ctx, meant(ctx, t))
}

// ResetPolicy resets every counter and cooldown of the named policy in the whole cluster,
// including durable ones. Overrides, fingerprints and the owners of keys do not change.
// Earlier receipts and concurrency leases stay valid, but no longer affect any limit.
//
// The reset is stored and spread like an override: see SetOverride, whose errors it has.
// It permanently takes one of the cluster.MaxOverrides places for each policy. The earlier
// counters are not deleted; they use memory and disk until they expire.
//
// The error matches [policy.ErrProtected] if the policy has Protect on this node.
func (n *Node) ResetPolicy(policyName string) error { return n.impl().ResetPolicy(policyName) }

// Purge deletes all counters of inline limits, of Redis commands or of Envoy descriptors in the
// whole cluster, and returns how many there were. Their keys start from zero. Counters that are being
// handed off at that moment can remain. For the counters of a policy, use ResetPolicy.
//
// Any other origin is a policy.ErrInput. Other errors name the nodes that did not confirm; the
// rest have deleted theirs.
func (n *Node) Purge(ctx context.Context, origin limiter.Origin) (counters int, err error) {
	return n.impl().Purge(ctx, origin)
}

// RuntimeOverride is an override that was set at run time. It applies while its policy
// exists; see [Node.SetPolicies]. [policy.RuntimeOverride] has its fields.
type RuntimeOverride = policy.RuntimeOverride

// SetOverride gives one key of the named policy other limits, exempts it or blocks it. That takes
// precedence over the configuration and tiers. o.Key is ignored. An expiresIn of 0 means until it
// is removed. A limit is durable if the one that it replaces is; asking for a durable limit in
// place of one that is not is an error.
//
// An override that expires or has Changes is a layer, unless o.Replace is set. It is applied on top
// of the key's current overrides, which apply in full again when it ends. It replaces only those
// earlier layers that it covers for the rest of their time. Any other override replaces all that
// the key has from run time, and the result lists those.
//
// The result's Warnings and the log say if limits were dropped, or if a block, a ban or a pause
// still denies the key.
//
// key is a bare value ("k1"), a key as the policy builds it ("header:x-api-key=k1"), or its
// Fingerprint. A bare value covers every form of the key. Otherwise the override covers the given
// form, and those that the key's earlier override covered. An IPv6 address also means its /64; use
// SetTargetOverride if requests are counted by other prefix lengths.
//
// When SetOverride returns, the override is in force on this node, and on disk with
// Options.DataDir. It reaches each other node within a second, or when that is reachable again.
// If two nodes set an override for one key, the later one wins everywhere.
//
// The error is a policy.ErrInput, cluster.ErrOverridesFull, ErrClosed or a disk error. Nothing has
// changed then.
func (n *Node) SetOverride(policyName, key string, o policy.Override, expiresIn time.Duration) (RuntimeOverride, error) {
	return n.SetTargetOverride(policy.Target{Policy: policyName, Key: key}, o, expiresIn)
}

// SetTargetOverride is SetOverride for a key, the attributes of a request, or a network.
//
// The override of a network applies to each request whose client address is in it, unless
// the request's key has an override of its own. The smallest network wins. Its limits
// apply to each key separately, not to the network as a whole.
func (n *Node) SetTargetOverride(t policy.Target, o policy.Override, expiresIn time.Duration) (RuntimeOverride, error) {
	return n.impl().SetTargetOverride(*meant(context.Background(), t), o, expiresIn)
}

// BaseOverride returns the override that applies beneath a layer for t, and whether there is one.
// That is t's run-time override, or else the configured one. Only a configured override has a Key,
// KeyPrefix or CIDR. The error is a policy.ErrInput.
func (n *Node) BaseOverride(t policy.Target) (policy.Override, bool, error) {
	return n.impl().BaseOverride(*meant(context.Background(), t))
}

// Override returns the run-time override of a key of the named policy, and whether there is one.
// key may have any form that SetOverride accepts. If the key has layers, Override returns the
// newest, with the next override in Beneath. The error is a policy.ErrInput.
func (n *Node) Override(policyName, key string) (RuntimeOverride, bool, error) {
	return n.TargetOverride(policy.Target{Policy: policyName, Key: key})
}

// TargetOverride is Override for a key, the attributes of a request, or a network. It
// returns the override that was set for exactly that, not one for a network around it.
func (n *Node) TargetOverride(t policy.Target) (RuntimeOverride, bool, error) {
	return n.impl().TargetOverride(*meant(context.Background(), t))
}

// RemoveOverride removes a key's run-time override and its layers, and reports whether there was
// one. The removal spreads and fails as SetOverride does, but never with ErrOverridesFull.
func (n *Node) RemoveOverride(policyName, key string) (bool, error) {
	return n.RemoveTargetOverride(policy.Target{Policy: policyName, Key: key})
}

// RemoveTargetOverride is RemoveOverride for a key, the attributes of a request, or a network.
func (n *Node) RemoveTargetOverride(t policy.Target) (bool, error) {
	return n.impl().RemoveOverrides(meant(context.Background(), t), false)
}

// RemoveOverrideLayer is RemoveTargetOverride for only the newest layer of t. Those beneath it stay.
func (n *Node) RemoveOverrideLayer(t policy.Target) (bool, error) {
	return n.impl().RemoveOverrides(meant(context.Background(), t), true)
}

// Overrides lists all run-time overrides by policy and then by fingerprint, including those of
// policies that no longer exist. A layer comes directly before the override beneath it.
func (n *Node) Overrides() []RuntimeOverride { return n.impl().Overrides() }

// ListOverrides is like Overrides, but lists only the policies for which wanted returns true, and finds more keys.
// In a policy with StoreKeys, an override has a Key if it was set with one. For the others, such as those set by
// fingerprint, this asks for the key that is stored with their usage. It skips the keys whose owner does not
// answer within a few seconds.
func (n *Node) ListOverrides(ctx context.Context, wanted func(policyName string) bool) []RuntimeOverride {
	return n.impl().ListOverrides(ctx, wanted)
}

// Adjust adds to a key's usage in the current period, or subtracts from it, without a check:
//
//	_, err := node.Adjust(ctx, policy.Adjustment{
//		Target: policy.Target{Policy: "plan", Key: "acme"},
//		Cost:   -500,
//		ID:     "ticket-81",
//	})
//
// It is never denied, and usage does not fall below zero. It changes every kind of limit except a
// concurrency limit. The Decision describes the counters afterwards. Its Repeated is set if an
// adjustment of this key with the same ID was applied in the last 24 hours, so that nothing has changed.
//
// The error is a policy.ErrInput if a is invalid, or if its ID was used with other costs. After any
// other error, repeat the call with the same ID. Without an ID, that is safe only if the error does
// not match [policy.ErrMaybeApplied].
func (n *Node) Adjust(ctx context.Context, a policy.Adjustment) (policy.Decision, error) {
	return n.impl().Adjust(ctx, &a)
}

// ListUsage returns one page of what the keys of a policy have used of its durable limits, in the whole
// cluster. To get the next page from any node, repeat q with the page's NextCursor.
//
// Before you bill, check the last page's CompleteSince: it is set if the list lacks periods that have been dropped.
//
// An invalid query is a policy.ErrInput. If the counts of some keys cannot be read, it retries for
// ten seconds and then fails; it never leaves them out. The same page can then be asked for again.
func (n *Node) ListUsage(ctx context.Context, q policy.UsageQuery) (policy.UsagePage, error) {
	q.Key = plaintext.PastedKey(q.Key)
	return n.impl().ListUsage(ctx, q)
}

// Erase resets t, and deletes its stored key, its denials and its usage of all periods. found is false if there
// was nothing to delete. It keeps overrides. After an error other than policy.ErrInput, call it again.
// docs/reference/security.md#personal-data says when the key leaves the nodes' files.
func (n *Node) Erase(ctx context.Context, t policy.Target) (found bool, err error) {
	return n.impl().Erase(ctx, meant(ctx, t))
}

// Why reports the counters, overrides, bans and recent denials of t's Key or Attributes in the whole cluster.
// If t.Policy is empty, it searches all configured policies and all listed inline ones. It charges nothing.
// Its verdict and remedies are for a call that costs as much as the last one that was denied, and has its tier.
// The report names the policies whose key t does not give.
//
// An invalid target is a policy.ErrInput. Members that do not answer are named in the report, and cause no error.
// docs/troubleshooting.md#a-user-is-denied says how long denials are remembered.
func (n *Node) Why(ctx context.Context, t policy.Target) (policy.KeyReport, error) {
	return n.impl().Why(ctx, t)
}

// The reasons for which [Node.Restore] refuses a file. Nothing has changed after either.
var (
	// ErrInvalidBackup means that the file is not a backup, is truncated or damaged, has a newer
	// format, or contains an invalid record.
	ErrInvalidBackup = backupfile.ErrInvalid
	// ErrBackupIdentity means that the file is from a cluster with another Options.IdentityKey,
	// or with another Options.Secret if that is unset.
	ErrBackupIdentity = backupfile.ErrIdentity
)

// BackupSummary describes a backup. It has these fields:
//
//	Created      time.Time // the cluster's time when the backup began
//	Nodes        int       // how many nodes owned keys
//	Quotas       int64     // counters: one for each key and limit
//	Receipts     int64     // open receipts of durable limits: one for each check and policy
//	Overrides    int       // run-time overrides
//	PolicyResets int       // policies that had been reset as a whole
//	Bytes        int64     // the size of the file
type BackupSummary = backupfile.Summary

// RestoreOptions are the optional arguments of [Node.Restore]. There is one field:
//
//	// Progress, if it is not nil, is called after each batch of quotas.
//	Progress func(done, total int64)
type RestoreOptions = backupfile.RestoreOptions

// RestoreReport says what became of the records of a backup, with a [RestoreTally] for each kind.
// It has these fields:
//
//	Created      time.Time // when the backup was made
//	Quotas       RestoreTally
//	Receipts     RestoreTally
//	Overrides    RestoreTally
//	PolicyResets RestoreTally
//	Warnings     []string // such as what has no effect with the current policies
type RestoreReport = backupfile.RestoreReport

// RestoreTally counts the records of one kind by their outcome. It has these fields:
//
//	Restored int64 // they have changed the cluster
//	Kept     int64 // the cluster has kept its own, such as a count that was at least as high
//	Expired  int64 // they were skipped, because their period or lifetime had ended
type RestoreTally = backupfile.Tally

// Backup writes the quotas, durable counters and run-time overrides of the whole cluster to
// w, while checks go on. Any node can do so. The file has the text of keys only for policies with StoreKeys.
//
// If an owner is unreachable or has no majority, Backup retries for ten seconds and then
// fails. After an error, w has received nothing, or a file that Restore refuses.
func (n *Node) Backup(ctx context.Context, w io.Writer) (BackupSummary, error) {
	return n.impl().Backup(ctx, w)
}

// Restore merges a backup into the cluster, which may have any size. If the cluster began after the
// backup was made, the backup's usage is added, once. Otherwise each counter gets the
// higher of its count and the backup's. An override is added unless its key has one. Periods
// that are no longer kept and expired overrides are skipped. docs/guides/operations.md#backups has the complete rules.
//
// Restore reads and verifies all of r before it changes anything. It keeps a file of more than
// 1 MiB in Options.DataDir, or without one in os.TempDir. When it returns nil, the owners and
// standbys have the data, on disk if it is durable. After an error other than [ErrInvalidBackup]
// and [ErrBackupIdentity], part of the backup may have been merged: call Restore again.
func (n *Node) Restore(ctx context.Context, r io.Reader, o RestoreOptions) (RestoreReport, error) {
	return n.impl().Restore(ctx, r, o)
}

// meant returns t without the spaces around a pasted address or fingerprint. A limiter that resets one of
// its own keys gives it as its checks do, so that key stays as it is.
func meant(ctx context.Context, t policy.Target) *policy.Target {
	if policy.Declared(ctx, t.Policy) == nil {
		t.Key = plaintext.PastedKey(t.Key)
	}
	return &t
}
