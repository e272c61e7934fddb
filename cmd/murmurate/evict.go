package main

import (
	"fmt"
	"net/http"
	"strings"

	"github.com/spf13/cobra"
)

func newEvict(sh *shell) *cobra.Command {
	var (
		node  client
		force bool
	)
	cmd := &cobra.Command{
		Use:   "evict NAME",
		Short: "Remove a node that will not come back, and reassign its keys",
		Long: `Evict removes a node that will not come back. The cluster does this by itself
after cluster.evict_after. Until then it reserves the node's share of the limits
with "on_cut: conserve", and refuses checks of quotas that have no other copy. A node
whose disk may have the only copy of a quota is evicted only by this command. After
the eviction, counters without a copy start from zero. An evicted node can join again.

A node that is alive is not evicted: stop it with SIGTERM. The node that you ask
must reach a majority of the voting members, or exactly half of them including
the first by name, because it may otherwise be the one that is cut off. Use
--force only if the others are gone for good: if they still run, both sides
admit every limit.

It needs an admin token, unless the node listens on loopback and has no tokens.`,
		Example: `  murmurate members evict n3
  murmurate members evict n3 --force --server http://10.0.0.7:7380 --token-file admin.token`,
		Args: arguments("NAME"),
		RunE: action(func(cmd *cobra.Command, args []string) error {
			target := "/v1/members/" + pathSegment(args[0])
			if force {
				target += "?force=1"
			}
			a, err := node.do(cmd.Context(), http.MethodDelete, target, nil)
			if err != nil {
				return err
			}
			status, err := newClusterStatus(a)
			if err != nil {
				return err
			}
			return sh.print(evicted{memberList{status}, args[0]})
		}),
	}
	node.flags(sh, cmd)
	cmd.Flags().BoolVar(&force, "force", false, "evict even if the asked node does not reach a majority")
	return cmd
}

// evicted is the cluster without a member.
type evicted struct {
	memberList
	id string
}

func (e evicted) text(w *strings.Builder) {
	fmt.Fprintf(w, "evicted: %s\n", e.id)
	e.memberList.text(w)
}
