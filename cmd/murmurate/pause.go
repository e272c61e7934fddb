package main

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/murmurate/murmurate/internal/base/plaintext"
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

If the policy takes its key from requests, that form of KEY is paused too (for
example attr:account=KEY).

` + targetHelp,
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
			keys := []string{t.key}
			if t.key != "" {
				var entries []string
				keys, entries, err = node.keysOf(cmd.Context(), t.Policy, t.key)
				if err != nil {
					return err
				}
				if len(entries) > 0 && len(keys) == 1 && !strings.Contains(t.key, "=") {
					_, _ = fmt.Fprintf(sh.stderr, "warning: this pauses only checks that give KEY itself; to pause requests, describe their key (%s) with the request flags\n", plaintext.EscapeLine(strings.Join(entries, ", ")))
				}
			}
			result := paused{length: length}
			for _, t.key = range keys {
				d, err := node.pause(cmd.Context(), t, length)
				if err != nil {
					return err
				}
				if len(d.Limits) > 0 || len(result.Limits) == 0 { // one form of the key may be unlimited
					result.decision = d
				}
			}
			return sh.print(result)
		}),
	}
	node.flags(sh, cmd)
	flags.add(cmd, impliedPolicyUsage)
	cmd.Flags().DurationVar(&length, "for", 0, "how long callers must wait, a `TIME` such as 30s (required)")
	return cmd
}

// pause pauses t, whose key is literal.
func (c *client) pause(ctx context.Context, t target, length time.Duration) (decision, error) {
	a, err := c.do(ctx, http.MethodPost, "/v1/pause", struct {
		target
		Key   string `json:"key,omitempty"`
		ForMS int64  `json:"for_ms"`
	}{t, t.key, length.Milliseconds()})
	if err != nil {
		return decision{}, err
	}
	return newDecision(a)
}

// paused is the result of a pause. Its text omits the decision's wait and usage, which may be
// those of another tier than the key's.
type paused struct {
	decision
	length time.Duration
}

func (p paused) text(w *strings.Builder) {
	switch {
	case len(p.Limits) == 0:
		w.WriteString("not paused: this key is exempt or unlimited")
	case p.Shadow:
		w.WriteString("paused in shadow: nothing is denied")
	default:
		fmt.Fprintf(w, "paused for at least %v", p.length) // an earlier pause may last longer
	}
	fmt.Fprintf(w, " (policy %s)\n", p.Policy)
}
