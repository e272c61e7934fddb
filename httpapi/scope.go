package httpapi

import (
	"cmp"
	"context"
	"errors"
	"io"
	"slices"
	"sync/atomic"
	"time"

	"github.com/murmurate/murmurate/config/diff"
	"github.com/murmurate/murmurate/internal/doctor"
	"github.com/murmurate/murmurate/internal/store/backupfile"
	"github.com/murmurate/murmurate/limiter"

	"github.com/murmurate/murmurate/internal/activity/topkeys"
	"github.com/murmurate/murmurate/policy"
)

// confine replaces everything through which the handlers of a reach the node, so that no handler has to
// think of the scope.
func (a *API) confine(scope *policy.Scope) {
	node := &scopedNode{whole: a.node, scope: scope}
	a.node = node
	a.outline = new(atomic.Pointer[encodedOutline])
	if a.overrides != nil {
		a.overrides = &scopedOverrides{whole: a.overrides, node: node}
	}
	if explain := a.explain; explain != nil {
		a.explain = func(r policy.Request) []policy.Explanation {
			r.Scope = scope
			return explain(r)
		}
	}
	if topKeys := a.topKeys; topKeys != nil {
		a.topKeys = func(ctx context.Context, q topkeys.Query) topkeys.Report {
			q.Scope = scope
			return topKeys(ctx, q)
		}
	}
	a.compare = func(diff.Outline) (diff.Diff, error) { return diff.Diff{}, errWholeNode }
	if cluster := a.cluster; cluster != nil {
		a.cluster = func(policyName, key string) (ClusterStatus, error) {
			return node.clusterStatus(cluster, policyName, key)
		}
	}
}

// scopedNode is a node as a caller with a scope sees it. It does not embed the node, so a
// method that nobody has confined is missing, rather than open.
type scopedNode struct {
	whole Node
	scope *policy.Scope
}

// reworded returns err, unless that is about an unknown policy. The node's text may then suggest a policy of others.
func (n *scopedNode) reworded(err error, policyName string) error {
	if err == nil || !errors.Is(err, policy.ErrUnknownPolicy) || policy.IsInline(policyName) {
		return err
	}
	_, own := n.Policies().Policy(policyName)
	return cmp.Or(own, err)
}

// checkTarget returns a policy.ErrInput unless the counters of t are in the scope.
func (n *scopedNode) checkTarget(t *policy.Target) error {
	if err := cmp.Or(n.scope.Check(t.Policy), n.scope.CheckKey(t.Key)); err != nil {
		return err
	}
	keys, _ := n.Policies().TargetKeys(t) // the node reports an invalid target
	for _, key := range keys {
		if err := n.scope.CheckKey(key); err != nil {
			return err
		}
	}
	return nil
}

// onTarget calls do if the counters of t are in the scope.
func onTarget[T any](n *scopedNode, t *policy.Target, do func() (T, error)) (result T, err error) {
	if err := n.checkTarget(t); err != nil {
		return result, err
	}
	return onPolicy(n, t.Policy, do)
}

// onPolicy calls do if the named policy is in the scope. Use onTarget if a fingerprint could lead do elsewhere.
func onPolicy[T any](n *scopedNode, policyName string, do func() (T, error)) (result T, err error) {
	if err := n.scope.Check(policyName); err != nil {
		return result, err
	}
	result, err = do()
	return result, n.reworded(err, policyName)
}

func (n *scopedNode) Policies() *policy.Set { return n.whole.Policies().Within(n.scope) }

func (n *scopedNode) ClusterPolicies(ctx context.Context) (*policy.Set, []policy.MissingMember) {
	set, unread := n.whole.ClusterPolicies(ctx)
	return set.Within(n.scope), unread
}

func (n *scopedNode) InlinePolicies(ctx context.Context) []policy.Inline {
	return slices.DeleteFunc(slices.Clone(n.whole.InlinePolicies(ctx)), func(p policy.Inline) bool { return !n.scope.Has(p.Name) })
}

func (n *scopedNode) OverrideSilences(ctx context.Context) (own []policy.Silence) {
	for _, s := range n.whole.OverrideSilences(ctx) {
		if !n.scope.Has(s.Successor) {
			s.Successor = ""
		}
		if n.scope.Has(s.Policy) {
			own = append(own, s)
		}
	}
	return own
}

func (n *scopedNode) Check(ctx context.Context, r policy.Request) (policy.Decision, error) {
	r.Scope = n.scope
	return n.whole.Check(ctx, r)
}

func (n *scopedNode) WaitCheck(ctx context.Context, r policy.Request) (policy.Decision, error) {
	r.Scope = n.scope
	return n.whole.WaitCheck(ctx, r)
}

func (n *scopedNode) Grant(ctx context.Context, r policy.Request) (policy.Grant, error) {
	r.Scope = n.scope
	return n.whole.Grant(ctx, r)
}

func (n *scopedNode) Pause(ctx context.Context, r policy.Request, length time.Duration) (policy.Decision, error) {
	r.Scope = n.scope
	d, err := n.whole.Pause(ctx, r, length)
	return d, n.reworded(err, r.Policy)
}

func (n *scopedNode) CheckAllInto(ctx context.Context, old []policy.Outcome, rs []policy.Request) []policy.Outcome {
	for i := range rs {
		rs[i].Scope = n.scope
	}
	return n.whole.CheckAllInto(ctx, old, rs)
}

func (n *scopedNode) CheckReceipt(receipt string, scope *policy.Scope) error {
	return n.whole.CheckReceipt(receipt, scope)
}

func (n *scopedNode) CheckLease(lease string, scope *policy.Scope) error {
	return n.whole.CheckLease(lease, scope)
}

func (n *scopedNode) Settle(ctx context.Context, receipt string, actual int64) (policy.Decision, error) {
	if err := n.whole.CheckReceipt(receipt, n.scope); err != nil {
		return policy.Decision{}, err
	}
	return n.whole.Settle(ctx, receipt, actual)
}

func (n *scopedNode) SettleCosts(ctx context.Context, receipt string, costs policy.Costs) (policy.Decision, error) {
	if err := n.whole.CheckReceipt(receipt, n.scope); err != nil {
		return policy.Decision{}, err
	}
	return n.whole.SettleCosts(ctx, receipt, costs)
}

func (n *scopedNode) SettleUsage(ctx context.Context, receipt string, s policy.Settlement) (policy.Decision, error) {
	if err := n.whole.CheckReceipt(receipt, n.scope); err != nil {
		return policy.Decision{}, err
	}
	return n.whole.SettleUsage(ctx, receipt, s)
}

func (n *scopedNode) Renew(ctx context.Context, lease string, ttl time.Duration) (policy.Grant, error) {
	if err := n.whole.CheckLease(lease, n.scope); err != nil {
		return policy.Grant{}, err
	}
	return n.whole.Renew(ctx, lease, ttl)
}

func (n *scopedNode) Release(ctx context.Context, lease string) (released bool, err error) {
	if err := n.whole.CheckLease(lease, n.scope); err != nil {
		return false, err
	}
	return n.whole.Release(ctx, lease)
}

func (n *scopedNode) PeekTarget(ctx context.Context, t policy.Target) (policy.Counters, error) {
	return onTarget(n, &t, func() (policy.Counters, error) { return n.whole.PeekTarget(ctx, t) })
}

func (n *scopedNode) ResetTarget(ctx context.Context, t policy.Target) (policy.Counters, error) {
	return onTarget(n, &t, func() (policy.Counters, error) { return n.whole.ResetTarget(ctx, t) })
}

func (n *scopedNode) ResetPolicy(policyName string) error {
	if err := n.scope.Check(policyName); err != nil {
		return err
	}
	return n.reworded(n.whole.ResetPolicy(policyName), policyName)
}

func (n *scopedNode) Adjust(ctx context.Context, a policy.Adjustment) (policy.Decision, error) {
	return onTarget(n, &a.Target, func() (policy.Decision, error) { return n.whole.Adjust(ctx, a) })
}

func (n *scopedNode) Erase(ctx context.Context, t policy.Target) (found bool, err error) {
	return onTarget(n, &t, func() (bool, error) { return n.whole.Erase(ctx, t) })
}

func (n *scopedNode) Fingerprint(policyName, key string) (string, error) {
	return onPolicy(n, policyName, func() (string, error) { return n.whole.Fingerprint(policyName, key) })
}

// ListUsage accepts a fingerprint, because the ledger knows the policy of each row.
func (n *scopedNode) ListUsage(ctx context.Context, q policy.UsageQuery) (policy.UsagePage, error) {
	if q.Policy == "" {
		return n.whole.ListUsage(ctx, q) // which asks for one
	}
	return onPolicy(n, q.Policy, func() (policy.UsagePage, error) { return n.whole.ListUsage(ctx, q) })
}

func (n *scopedNode) Why(ctx context.Context, t policy.Target) (policy.KeyReport, error) {
	t.Scope = n.scope
	if t.Policy != "" {
		return onTarget(n, &t, func() (policy.KeyReport, error) { return n.whole.Why(ctx, t) })
	}
	if err := n.scope.CheckKey(t.Key); err != nil {
		return policy.KeyReport{}, err
	}
	return n.whole.Why(ctx, t)
}

// errWholeNode refuses a call that concerns all policies. Such calls need access.Operate, which no caller
// with a scope has, so it appears only if a route names the wrong action.
var errWholeNode = errors.New("this needs a token without a scope")

func (*scopedNode) Purge(context.Context, limiter.Origin) (counters int, err error) {
	return 0, errWholeNode
}

func (*scopedNode) Backup(context.Context, io.Writer) (backupfile.Summary, error) {
	return backupfile.Summary{}, errWholeNode
}

func (*scopedNode) Restore(context.Context, io.Reader, backupfile.RestoreOptions) (backupfile.RestoreReport, error) {
	return backupfile.RestoreReport{}, errWholeNode
}

func (*scopedNode) Doctor(context.Context) doctor.Report { return doctor.Report{} }

// clusterStatus calls whole, and leaves out the number of keys, which includes those of others.
func (n *scopedNode) clusterStatus(whole func(policyName, key string) (ClusterStatus, error), policyName, key string) (ClusterStatus, error) {
	if policyName != "" {
		if err := n.scope.Check(policyName); err != nil {
			return ClusterStatus{}, err
		}
	}
	status, err := whole(policyName, key)
	for i := range status.Members {
		status.Members[i].Keys = nil
	}
	return status, n.reworded(err, policyName)
}

// scopedOverrides are the overrides as a caller with a scope sees them. A fingerprint can find and remove one,
// because they are kept by policy. It cannot set one, which would replace that of the fingerprint's own policy.
type scopedOverrides struct {
	whole Overrides
	node  *scopedNode
}

func (o *scopedOverrides) ListOverrides(ctx context.Context, wanted func(policyName string) bool) []policy.RuntimeOverride {
	return o.whole.ListOverrides(ctx, func(policyName string) bool { return wanted(policyName) && o.node.scope.Has(policyName) })
}

func (o *scopedOverrides) SetTargetOverride(t policy.Target, override policy.Override, expiresIn time.Duration) (policy.RuntimeOverride, error) {
	return onTarget(o.node, &t, func() (policy.RuntimeOverride, error) { return o.whole.SetTargetOverride(t, override, expiresIn) })
}

func (o *scopedOverrides) TargetOverride(t policy.Target) (_ policy.RuntimeOverride, found bool, err error) {
	if err := o.node.scope.Check(t.Policy); err != nil {
		return policy.RuntimeOverride{}, false, err
	}
	override, found, err := o.whole.TargetOverride(t)
	return override, found, o.node.reworded(err, t.Policy)
}

func (o *scopedOverrides) BaseOverride(t policy.Target) (_ policy.Override, found bool, err error) {
	if err := o.node.scope.Check(t.Policy); err != nil {
		return policy.Override{}, false, err
	}
	override, found, err := o.whole.BaseOverride(t)
	return override, found, o.node.reworded(err, t.Policy)
}

func (o *scopedOverrides) RemoveTargetOverride(t policy.Target) (bool, error) {
	return onPolicy(o.node, t.Policy, func() (bool, error) { return o.whole.RemoveTargetOverride(t) })
}

func (o *scopedOverrides) RemoveOverrideLayer(t policy.Target) (bool, error) {
	return onPolicy(o.node, t.Policy, func() (bool, error) { return o.whole.RemoveOverrideLayer(t) })
}
