package main

import (
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/murmurate/murmurate/limiter"
)

func newPause(sh *shell) *cobra.Command {
	var (
		node   client
		flags  targetFlags
		length time.Duration
	)
	cmd := &cobra.Command{
		Use:   "pause (KEY | request flags) --for TIME",
		Short: "Make every caller of KEY wait",
		Long: `Pause denies every request for KEY in one policy for up to an hour, on all nodes.
Use it when a provider asks your workers to wait. It charges nothing and never
shortens an earlier pause. To end a pause early, reset the key. Without --policy
it uses the policy named "default", or the node's only policy.

Like check, it uses KEY exactly as given. If the policy builds its key from
requests, describe one with --attr, -H and the other request flags instead.`,
		Example: `  murmurate pause openai --policy provider --for 30s
  murmurate pause --policy provider --attr account=main --for 5min`,
		RunE: action(func(cmd *cobra.Command, args []string) error {
			t, err := flags.target(cmd, args)
			if err != nil {
				return err
			}
			if length < time.Millisecond || length > limiter.MaxPause {
				return usagef("--for must be 1ms to 1h, such as 30s; to stop a key for longer, use override set --blocked --expires")
			}
			if _, fingerprint := limiter.ParseSubject(strings.ToLower(t.key)); fingerprint {
				return usagef("KEY is a fingerprint, which cannot be paused: give the key itself")
			}
			if err := t.implyPolicy(cmd.Context(), &node); err != nil {
				return err
			}
			a, err := node.do(cmd.Context(), http.MethodPost, "/v1/pause", struct {
				target
				Key   string `json:"key,omitempty"`
				ForMS int64  `json:"for_ms"`
			}{t, t.key, length.Milliseconds()})
			if err != nil {
				return err
			}
			d, err := newDecision(a)
			if err != nil {
				return err
			}
			if full := node.keyOfRequests(cmd.Context(), t.Policy, t.key); full != "" {
				sh.warnOfOtherCounter(full)
			}
			return sh.print(paused{d})
		}),
	}
	node.flags(sh, cmd)
	flags.add(cmd, impliedPolicyUsage)
	cmd.Flags().DurationVar(&length, "for", 0, "how long callers must wait, a `TIME` such as 30s (required)")
	return cmd
}

// paused is the decision that a check would get after a pause.
type paused struct{ decision }

func (p paused) text(w *strings.Builder) {
	switch {
	case len(p.Limits) == 0:
		w.WriteString("not paused: this key is exempt or unlimited")
	case p.Shadow:
		w.WriteString("paused in shadow: nothing is denied")
	default:
		fmt.Fprintf(w, "paused: retry %s", after(p.RetryAfterMS))
	}
	p.details(w)
}
