package scenario

import (
	"cmp"
	"fmt"
	"time"

	"github.com/murmurate/murmurate/cluster"
)

// oneOwner checks part of I4: while the cluster is stable, nodes with equal digests name the same
// owner for each key in use, and that owner is a member. Without a fault, it also decides the key.
type oneOwner struct {
	watched
	run *run
	// staleSince is since when some node has named an owner that does not decide, or zero.
	staleSince time.Time
}

// watched collects a sample of the keys in use. Invariants embed it.
type watched struct {
	noChecks
	keys map[counterKey]bool
}

// maxKeysWatched bounds the keys whose owners are checked.
const maxKeysWatched = 64

func (i *watched) afterCall(c *call) error { //nolint:unparam // implements invariant
	if i.keys == nil {
		i.keys = make(map[counterKey]bool)
	}
	if c.err == nil && len(i.keys) < maxKeysWatched {
		i.keys[c.counterKey()] = true
	}
	return nil
}

func (i *oneOwner) checkCluster() error {
	h := &i.run.health
	if !h.stable || h.changing > 0 {
		i.staleSince = time.Time{}
		return nil
	}

	var stale string
	for id := range i.keys {
		owners, err := i.ownersByDigest(id)
		if err != nil {
			return err
		}
		for _, owner := range owners {
			m := i.run.members[owner]
			if m == nil || (!m.leftUnnoticed && (!m.placed() || m.options.Label != id.label)) {
				return fmt.Errorf("I4: %q, policy %s, is owned by %s, which is no owner", id.key, id.policy, owner)
			}
			if h.healthy && !m.decides(id) {
				stale = fmt.Sprintf("%s is named as the owner of %q, policy %s", owner, id.key, id.policy)
			}
		}
	}
	if stale == "" {
		i.staleSince = time.Time{}
		return nil
	}

	// A member that was slow gets its keys back in a healthy cluster, and clients learn of that by asking.
	i.staleSince = cmp.Or(i.staleSince, time.Now())
	if time.Since(i.staleSince) > agreeWithin {
		return fmt.Errorf("I4: %s, and has not decided it for %v", stale, agreeWithin)
	}
	return nil
}

// ownersByDigest returns whom the running nodes name as the owner of a key. It omits those that know none.
func (i *oneOwner) ownersByDigest(id counterKey) (map[uint64]string, error) {
	owners := make(map[uint64]string)
	for _, m := range i.run.running() {
		if m.options.Label != id.label {
			continue
		}
		digest := m.node.Digest()
		owner, err := m.node.OwnerOf(id.policy, id.key)
		if err != nil {
			return nil, err
		}
		if owner == "" || digest != m.node.Digest() {
			continue
		}
		if agreed, known := owners[digest]; known && owner != agreed {
			return nil, fmt.Errorf("I4: %q, policy %s, is owned by %s, says %s; others say %s", id.key, id.policy, owner, m.name, agreed)
		}
		owners[digest] = owner
	}
	return owners, nil
}

func (m *member) decides(id counterKey) bool {
	decides, err := m.node.IsAuthority(id.policy, id.key)
	return err == nil && decides
}

// forwardedOnce checks part of I4: a forwarded call is never forwarded again or sent twice. Each
// call has at most one final outcome at another node, and a bounded number of redirects.
type forwardedOnce struct {
	noChecks
	run *run
}

// maxRedirects returns how often one call may be redirected. The router asks once, follows three
// redirects at once, and then pauses for 8 ms and for sixths of the deadline, 10 ms at most.
func (i *forwardedOnce) maxRedirects() int {
	return 1 + 3 + 1 + max(6, int(i.run.deadline()/(10*time.Millisecond)))
}

func (i *forwardedOnce) checkCluster() error {
	for _, name := range i.run.names {
		m := i.run.members[name]
		ends := 0
		for _, outcome := range cluster.Forwards() {
			if outcome != cluster.ForwardRedirected && outcome != cluster.ForwardReturned {
				ends += m.forwards.total(outcome)
			}
		}
		if ends > m.calls {
			return fmt.Errorf("I4: %s was asked %d times, and sent calls to others that came to %d ends", name, m.calls, ends)
		}
		if redirected := m.forwards.total(cluster.ForwardRedirected); redirected > i.maxRedirects()*m.calls {
			return fmt.Errorf("I4: %s was asked %d times, and was redirected %d times", name, m.calls, redirected)
		}
	}
	return nil
}
