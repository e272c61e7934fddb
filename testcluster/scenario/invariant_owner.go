package scenario

import (
	"fmt"
	"time"

	"github.com/murmurate/murmurate/cluster"
)

// oneOwner is a part of I4: while all agree, they agree on the owner of each
// key that was used, it is placed, and none but it takes itself for the owner.
type oneOwner struct {
	watched
	run *run
}

// watched is for invariants to embed that look at some of the keys in use.
type watched struct {
	unconcerned
	keys map[counted]bool
}

// maxKeysWatched bounds the keys whose owners are looked at.
const maxKeysWatched = 64

func (i *watched) decided(c *call) error { //nolint:unparam // as invariant has it
	if i.keys == nil {
		i.keys = make(map[counted]bool)
	}
	if c.err == nil && len(i.keys) < maxKeysWatched {
		i.keys[c.counted()] = true
	}
	return nil
}

func (i *oneOwner) looked() error {
	h := &i.run.health
	if !h.stable || h.changing > 0 {
		return nil
	}
	for id := range i.keys {
		agreed := ""
		for _, m := range i.run.running() {
			if m.options.Label != id.label {
				continue
			}
			owner, err := m.node.OwnerOf(id.policy, id.key)
			switch {
			case err != nil:
				return err
			case agreed == "":
				agreed = owner
			case owner != agreed:
				return fmt.Errorf("I4: %q, policy %s, is owned by %s, says %s; others say %s", id.key, id.policy, owner, m.name, agreed)
			}
		}
		if m := i.run.members[agreed]; agreed != "" && (m == nil || !m.unheard && (!m.placed() || m.options.Label != id.label)) {
			return fmt.Errorf("I4: %q, policy %s, is owned by %s, which is no owner", id.key, id.policy, agreed)
		}
	}
	return nil
}

// forwardedOnce is a part of I4: a forward is never forwarded, and nothing is
// sent twice. Each call that a node is asked for comes to at most one end at
// another node, and is sent on at most as often as a redirect may be followed.
type forwardedOnce struct {
	unconcerned
	run *run
}

// maxAsked is how often one call may be redirected. The router asks once, follows three
// redirects at once, and then pauses for 8 ms and for sixths of the deadline, 10 ms at most.
func (i *forwardedOnce) maxAsked() int {
	return 1 + 3 + 1 + max(6, int(i.run.deadline()/(10*time.Millisecond)))
}

func (i *forwardedOnce) looked() error {
	for _, name := range i.run.names {
		m := i.run.members[name]
		ends := 0
		for _, outcome := range cluster.Forwards() {
			if outcome != cluster.ForwardRedirected && outcome != cluster.ForwardReturned {
				ends += m.heard.total(outcome)
			}
		}
		if ends > m.calls {
			return fmt.Errorf("I4: %s was asked %d times, and sent calls to others that came to %d ends", name, m.calls, ends)
		}
		if redirected := m.heard.total(cluster.ForwardRedirected); redirected > i.maxAsked()*m.calls {
			return fmt.Errorf("I4: %s was asked %d times, and was redirected %d times", name, m.calls, redirected)
		}
	}
	return nil
}
