package main

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/murmurate/murmurate/limiter"
)

func newPeek(sh *shell) *cobra.Command {
	var (
		node  client
		flags peekFlags
	)
	cmd := &cobra.Command{
		Use:   "peek (KEY | request flags)",
		Short: "Show the counters of KEY without counting a request",
		Long: `Peek shows what is left of each limit for KEY in one policy, and says so if KEY has
no counter. It selects the same counters as reset, including keys that the policy
derives from requests, such as header:x-api-key=KEY. Without --policy it uses the
policy named "default", or the node's only policy. If KEY has no counter there and
you have admin access, it shows the one-line limit that counts KEY. To choose one,
give --policy inline:NAME.

` + targetHelp + `

` + peekHelp + `

The exit code is 0 if a request would be allowed, 3 if it would be denied, and 5 if
the node that owns KEY is unreachable. If the exact limits are unknown, the code is
a guess: it assumes the policy's own limits, unless the key has used more than those
allow. In scripts, give --tier and --counts.`,
		Example: `  murmurate peek user:42 --policy api
  murmurate peek --policy login-guessing --attr user=ana --ip 203.0.113.9`,
		RunE: action(func(cmd *cobra.Command, args []string) error {
			c, err := flags.peek(cmd, args, &node)
			meansAnyPolicy := flags.policyName == "" && flags.tier == "" && flags.counts == nil
			if meansAnyPolicy && findsNothing(&c, err) {
				t, _ := flags.target(cmd, args) // the peek has checked it
				elsewhere := node.countersElsewhere(cmd.Context(), t)
				if len(elsewhere) > 0 {
					c, err = elsewhere[0], nil
				}
				if len(elsewhere) > 1 {
					others := "policies"
					if allInline(elsewhere[1:]) {
						others = "one-line limits"
					}
					sh.note("other " + others + " count this key too: give " + policyFlags(elsewhere[1:]))
				}
			}
			if err != nil {
				return err
			}
			if c.Source == limiter.SourceFailOpen.String() || c.Source == limiter.SourceFailClosed.String() {
				return c.unavailable("the node that counts this key is unreachable")
			}
			if err := sh.print(peeked{c, len(args) > 0}); err != nil || c.Allowed {
				return err
			}
			return errDenied
		}),
	}
	node.flags(sh, cmd)
	flags.add(cmd)
	return cmd
}

// peeked is the result of a peek.
type peeked struct {
	counters
	byKey bool
}

func (p peeked) text(w *strings.Builder) {
	switch {
	case len(p.Limits) == 0:
		fmt.Fprintf(w, "allowed without a limit (policy %s)\n", p.Policy)
	case p.missed():
	case len(p.DependsOn) > 0 && p.Cause != limiter.CauseOwnerFull.String():
		p.usageText(w)
	default:
		p.decision.text(w)
	}
	w.WriteString(p.notes(noCounter) + p.verdictFlags(p.byKey))
}

// usageText shows the counters of a key whose limits are not known.
func (p peeked) usageText(w *strings.Builder) {
	fmt.Fprintf(w, "no verdict: the limits of this key depend on its requests (policy %s, source %s)\n", p.Policy, p.Source)
	if len(p.InUse) == 0 {
		return
	}
	rows := [][]string{{"LIMIT", "USED", "LEFT", "OF", "APPLIES TO"}}
	for i := range p.InUse {
		l := &p.InUse[i]
		appliesTo := l.appliesTo()
		if slices.Contains(p.DependsOn, "rate") && !l.Override {
			appliesTo = "some checks"
		}
		rows = append(rows, []string{l.Name, usedCell(l.Unit.format, l.Used, l.Excess), l.countCell(l.Unit.format(l.Remaining)), l.countCell(l.Unit.format(l.whole())), appliesTo})
	}
	table(w, rows)
}
