package main

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/murmurate/murmurate/config/syntax"
)

func newSettle(sh *shell) *cobra.Command {
	var (
		node  client
		usage string
		body  struct {
			Receipt string          `json:"receipt"`
			Usage   json.RawMessage `json:"usage,omitempty"`
			Model   string          `json:"model,omitempty"`
			charge
		}
	)
	cmd := &cobra.Command{
		Use:   "settle RECEIPT (--cost N | --costs NAME=N,... | --amounts CURRENCY=AMOUNT,... | --usage JSON)",
		Short: "Replace the estimated cost of a check with the real one",
		Long: `Settle corrects a check that was made with --receipt: it charges or refunds the
difference between that check's cost and the real one. A cost that you omit keeps
its estimate, and --cost 0 refunds everything. Money limits use the prices of the
check, unless you give --model. Only the first settlement of a receipt counts, so
it is safe to repeat.

After a call to a language model, pass the usage object of the response unchanged
with --usage, and the model that answered with --model.`,
		Example: `  murmurate settle "$receipt" --cost 12
  murmurate settle "$receipt" --costs input_tokens=700,output_tokens=185
  murmurate settle "$receipt" --amounts usd=0.25
  jq .usage response.json | murmurate settle "$receipt" --usage - --model gpt-4o`,
		Args: arguments("RECEIPT"),
		RunE: action(func(cmd *cobra.Command, args []string) (err error) {
			body.Receipt = args[0]
			if err := refuseEmpty(cmd, "usage", "model"); err != nil {
				return err
			}
			body.read(cmd)
			if body.empty() && usage == "" && body.Model == "" {
				return usagef("give the real cost with --cost, --costs or --amounts, or with --usage")
			}
			body.Usage, err = readUsageObject(usage, cmd.InOrStdin())
			if err != nil {
				return err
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
	cmd.Flags().StringVar(&usage, "usage", "", "the provider's usage object as `JSON`, a file that holds it, or - for standard input")
	cmd.Flags().StringVar(&body.Model, "model", "", "`NAME` of the model that answered, which selects the prices")
	return cmd
}

// readUsageObject returns the JSON that the value of --usage stands for, or nil if that is empty.
func readUsageObject(value string, stdin io.Reader) (json.RawMessage, error) {
	var data []byte
	var err error
	switch {
	case value == "":
		return nil, nil
	case value == standardStream:
		data, err = io.ReadAll(stdin)
	case strings.HasPrefix(strings.TrimSpace(value), "{"):
		data = []byte(value)
	default:
		data, err = os.ReadFile(strings.TrimPrefix(value, "@")) // curl marks a file with @
	}
	if err != nil {
		return nil, usagef("--usage must be a JSON object, a file or -: %v", err)
	}
	text, invalid := syntax.DecodeText(data)
	if invalid != nil {
		return nil, fmt.Errorf("--usage: %w", invalid)
	}
	var parsed any
	if err := json.Unmarshal(text, &parsed); err != nil {
		return nil, usagef("--usage is not JSON: %v", err)
	}
	// jq prints null for a response without usage. Settling with that would use up the receipt.
	if _, isObject := parsed.(map[string]any); !isObject {
		return nil, usagef(`--usage must be one JSON object, such as {"input_tokens":700,"output_tokens":185}`)
	}
	return text, nil
}

// settled is the state of a check's limits after its settlement.
type settled struct{ decision }

func (s settled) text(w *strings.Builder) {
	w.WriteString("settled: " + s.left())
	s.details(w)
}
