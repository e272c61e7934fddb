package main

import (
	"net/http"
	"strings"

	"github.com/spf13/cobra"
)

func newSettle(sh *shell) *cobra.Command {
	var (
		node client
		body struct {
			Receipt string `json:"receipt"`
			charge
		}
	)
	cmd := &cobra.Command{
		Use:   "settle RECEIPT (--cost N | --costs NAME=N,... | --amounts CURRENCY=AMOUNT,...)",
		Short: "Replace the estimated cost of a check with the real one",
		Long: `Settle corrects a check that was made with --receipt: it charges or refunds the
difference between that check's cost and the real one. A cost that you omit keeps
its estimate, and --cost 0 refunds everything. Money limits use the prices of the
check. Only the first settlement of a receipt counts, so it is safe to repeat.`,
		Example: `  murmurate settle "$receipt" --cost 12
  murmurate settle "$receipt" --costs input_tokens=700,output_tokens=185
  murmurate settle "$receipt" --amounts usd=0.25`,
		Args: arguments("RECEIPT"),
		RunE: action(func(cmd *cobra.Command, args []string) error {
			body.Receipt = args[0]
			if body.read(cmd); body.Cost == nil && body.Costs == nil && body.Amounts == nil {
				return usagef("give the real cost with --cost, --costs or --amounts")
			}
			a, err := node.do(cmd.Context(), http.MethodPost, "/v1/settle", body)
			if err != nil {
				return err
			}
			d, err := newDecision(a)
			if err != nil {
				return err
			}
			for i := range d.Limits {
				d.Limits[i].Money = nil // its amount was not charged if the receipt had been settled before
			}
			return sh.print(settled{d})
		}),
	}
	node.flags(sh, cmd)
	body.flags(cmd, 0, "the real cost, `N` units")
	return cmd
}

// settled is the state of a check's limits after its settlement.
type settled struct{ decision }

func (s settled) text(w *strings.Builder) {
	w.WriteString("settled: " + s.left())
	s.details(w)
}
