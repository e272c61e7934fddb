package node

import (
	"cmp"
	"context"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/timing/tick"

	"github.com/murmurate/murmurate/policy"
)

// How long a cluster must have had two owners before a node assumes that no third is starting.
const (
	// thirdUnlikely applies if the seeds are the addresses of at most two nodes.
	thirdUnlikely = 15 * time.Second
	// thirdPossible applies if there are more seeds, or a DNS name that may stand for more.
	thirdPossible = time.Minute
)

// watchForTwoOwners warns if the cluster stays at two owners while it has durable limits that
// need a majority. Of two owners, the second by name is no majority on its own.
func (n *Node) watchForTwoOwners() {
	o := &n.options
	if o.Alone || o.NoStandby || o.Role == cluster.RoleClient {
		return
	}
	ended := make(chan struct{})
	n.onClose("owner count", func(context.Context) error { <-ended; return nil })
	go func() {
		defer close(ended)
		wait := waitForThird(o.Join)
		since := time.Now()
		var checked *policy.Set
		for {
			owners := n.withoutGuests(n.view().Announced())
			set := n.Policies()
			if len(owners) > 2 { // from now on, two are probably a rolling restart
				wait = max(wait, cmp.Or(o.EvictAfter, cluster.DefaultEvictAfter))
			}
			if len(owners) != 2 {
				since = time.Now()
				checked = nil
			} else if set != checked && time.Since(since) >= wait {
				checked = set
				n.warnOfTwoOwners(slices.Min(owners), set)
			}
			select {
			case <-tick.After(time.Second):
			case <-n.closing:
				return
			}
		}
	}()
}

func waitForThird(seeds []string) time.Duration {
	isName := func(seed string) bool {
		_, err := netip.ParseAddrPort(seed)
		return err != nil && !strings.HasPrefix(seed, "localhost:")
	}
	if len(seeds) > 2 || slices.ContainsFunc(seeds, isName) {
		return thirdPossible
	}
	return thirdUnlikely
}

func (n *Node) warnOfTwoOwners(first string, set *policy.Set) {
	strict := slices.DeleteFunc(set.Durable(), func(limit string) bool {
		name, _, _ := strings.Cut(limit, "/")
		p, err := set.Policy(name)
		return err != nil || p.Shadow || p.OnUnreachable == policy.Share || p.OnUnreachable == policy.Allow
	})
	if len(strict) > 0 {
		n.options.Logger.Warn("two owners cannot survive the loss of the first by name: until it returns, checks of durable limits get 503; "+
			"add a third owner, or set `on_unreachable: share` in their policies", "first", first, "limits", strict)
	}
}
