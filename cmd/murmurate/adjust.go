package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/spf13/cobra"
)

// adjustment is the body of POST /v1/adjust.
type adjustment struct {
	keyedTarget
	charge
	Tier string `json:"tier,omitempty"`
	ID   string `json:"id"`
}

func newAdjust(sh *shell) *cobra.Command {
	var (
		node  client
		flags targetFlags
		body  adjustment
	)
	cmd := &cobra.Command{
		Use:   "adjust (KEY | request flags) (--cost N | --costs NAME=N,... | --amounts CURRENCY=AMOUNT,...)",
		Short: "Add to the usage of KEY, or subtract from it",
		Long: `Adjust changes what KEY has used in the current period, without checking a request.
Use it for a goodwill credit, a cost that arrives late, or usage from another
system. It is never denied. A negative number subtracts, but not below zero.

` + targetHelp + `

With --id, the command is safe to repeat for at least a day. Subtracting needs an
admin token, unless the node listens on loopback and has no tokens.`,
		Example: `  murmurate adjust acme --policy plan --cost -500 --id ticket-81
  murmurate adjust --policy plan --attr customer=acme --attr plan=pro --costs month=10k
  murmurate adjust acme --policy llm --amounts usd=-2.50`,
		RunE: action(func(cmd *cobra.Command, args []string) (err error) {
			if err := refuseEmpty(cmd, "id", "tier"); err != nil {
				return err
			}
			if !utf8.ValidString(body.ID) { // JSON could make two IDs equal
				return usagef("--id must be valid UTF-8")
			}
			body.read(cmd)
			if body.empty() {
				return usagef("give the change with --cost, --costs or --amounts, such as --cost -500")
			}
			body.keyedTarget, err = flags.keyedTarget(cmd, args, &node)
			if err != nil {
				return err
			}
			done, err := node.adjust(cmd.Context(), &body)
			if err != nil {
				return err
			}
			if body.subtracts() && !done.Repeated && !slices.ContainsFunc(done.Limits, hasUsage) {
				noteShortfall(sh, body.Cost, done.Cost)
			}
			return sh.print(done)
		}),
	}
	node.flags(sh, cmd)
	flags.add(cmd, impliedPolicyUsage)
	body.signedFlags(cmd)
	cmd.SetFlagErrorFunc(explainBareNumber)
	cmd.Flags().StringVar(&body.Tier, "tier", "", "`NAME` of the key's tier, or - for none")
	cmd.Flags().StringVar(&body.ID, "id", "", "an `ID` that makes this adjustment safe to repeat, such as a ticket number")
	return cmd
}

// noteShortfall follows a subtraction that has left no usage. asked is nil unless it had a plain cost.
func noteShortfall(sh *shell, asked *int64, applied int64) {
	switch {
	case asked == nil || applied == 0: // applied is for the closest limit, which may take another cost
		sh.note("usage stops at 0, so less may have been subtracted than you asked for; the rest is not carried over")
	case applied != *asked:
		sh.note(fmt.Sprintf("subtracted %d of %d, because usage stops at 0; the rest is not carried over", -applied, -*asked))
	}
}

// subtracts reports whether any cost or amount of a is negative.
func (a *adjustment) subtracts() bool {
	for _, amount := range a.Amounts {
		if amount < 0 {
			return true
		}
	}
	for _, units := range a.Costs {
		if units < 0 {
			return true
		}
	}
	return a.Cost != nil && *a.Cost < 0
}

func hasUsage(l limitOutcome) bool { return l.Remaining < l.Limit || l.Excess > 0 }

// adjust sends body. It always sends an ID, so that the user can repeat a call whose outcome is unknown.
func (c *client) adjust(ctx context.Context, body *adjustment) (adjusted, error) {
	if body.ID == "" {
		body.ID = rand.Text()
	}
	a, err := c.do(ctx, http.MethodPost, "/v1/adjust", body)
	if err == nil && a.status != http.StatusOK { // a proxy's error in JSON
		err = c.newProblem(a)
	}
	_, unanswered := errors.AsType[*unreachableError](err)
	if unanswered || a.status >= http.StatusInternalServerError {
		return adjusted{}, fmt.Errorf("%w\nThe adjustment is not confirmed. To apply it only once, repeat the command with --id %q", err, body.ID)
	}
	if err != nil {
		return adjusted{}, err
	}
	d, err := newDecision(a)
	for i := range d.Limits {
		d.Limits[i].Money = nil // its amount was not charged by a repeat or a subtraction
	}
	return adjusted{d}, err
}

// adjusted is the state of a key's limits after an adjustment.
type adjusted struct{ decision }

func (a adjusted) text(w *strings.Builder) {
	switch {
	case len(a.Limits) == 0:
		w.WriteString("nothing to adjust: no limit applies to this key")
	case a.Repeated:
		w.WriteString("already adjusted with this id")
	default:
		w.WriteString("adjusted")
	}
	if len(a.Limits) == 1 { // of several, the one closest to denying may not be the one that changed
		w.WriteString(": " + a.left())
	}
	a.details(w)
}
