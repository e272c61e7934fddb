package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/spf13/cobra"

	"github.com/murmurate/murmurate/limiter"
)

func newPurge(sh *shell) *cobra.Command {
	var node client
	cmd := &cobra.Command{
		Use:   "purge (inline | redis | envoy)",
		Short: "Delete all counters of limits written in code, of Redis clients or of Envoy",
		Long: `Purge deletes all counters of one origin in the whole cluster, and frees their
memory. The origin is inline (one-line limits, which callers send with a check),
redis (Redis commands) or envoy (Envoy descriptors). The keys start from zero. That
cannot be undone.

The counters of policies stay; use "reset --all" for those. /readyz?verbose shows
how many counters each origin has when a node is full.

It needs an admin token, unless the node listens on loopback and has no tokens.`,
		Example: `  murmurate purge inline
  murmurate purge redis --token-file admin.token`,
		ValidArgs: []string{"inline", "redis", "envoy"},
		RunE: action(func(cmd *cobra.Command, args []string) error {
			origin, _ := limiter.ParseOrigin(strings.ToLower(strings.Join(args, " ")))
			if origin == limiter.OriginPolicy {
				return usagef("give one of inline, redis and envoy")
			}
			a, err := node.do(cmd.Context(), http.MethodDelete, "/v1/counters/"+origin.String(), nil)
			if err != nil {
				return err
			}
			var done purged
			if err := json.Unmarshal(a.body, &done); err != nil || done.Origin != origin.String() {
				return errors.Join(errors.New("the answer does not confirm the purge"), err)
			}
			return sh.print(done)
		}),
	}
	node.flags(sh, cmd)
	return cmd
}

// purged confirms a purge.
type purged struct {
	Origin   string `json:"origin"`
	Counters int    `json:"counters"`
}

func (p purged) text(w *strings.Builder) {
	fmt.Fprintf(w, "purged %s counters: %d\n", p.Origin, p.Counters)
}
