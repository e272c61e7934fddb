package main

import (
	"github.com/spf13/cobra"

	"github.com/murmurate/murmurate/policy"
)

// charge is the cost in the body of a check, a settlement or an adjustment.
type charge struct {
	Cost    *int64      `json:"cost,omitempty"` // nil: not given
	Costs   costsFlag   `json:"costs,omitempty"`
	Amounts amountsFlag `json:"amounts,omitempty"`
}

// flags adds the flags that fill c. The command must call read before it uses c.
// shownCost is the default that the help shows for --cost.
func (c *charge) flags(cmd *cobra.Command, shownCost int64, costUsage string) {
	c.Cost = cmd.Flags().Int64("cost", shownCost, costUsage)
	c.namedFlags(cmd)
}

// namedFlags adds the flags for Costs and Amounts.
func (c *charge) namedFlags(cmd *cobra.Command) {
	cmd.Flags().Var(&c.Costs, "costs", "costs by limit name or unit, as `NAME=N,...`; a money limit is charged their price")
	cmd.Flags().Var(&c.Amounts, "amounts", "charge money limits these amounts instead of a price, as `CURRENCY=AMOUNT,...`")
}

// read removes Cost if its flag was not given.
func (c *charge) read(cmd *cobra.Command) {
	if !cmd.Flags().Changed("cost") {
		c.Cost = nil
	}
}

// empty reports whether none of the flags was given.
func (c *charge) empty() bool { return c.Cost == nil && c.Costs == nil && c.Amounts == nil }

// named returns Costs and Amounts as a policy takes them.
func (c *charge) named() policy.Costs {
	costs := policy.Costs(c.Costs)
	for currency, amount := range c.Amounts {
		costs = costs.WithAmount(currency, amount)
	}
	return costs
}

// costsFlag is a list of named costs.
type costsFlag policy.Costs

func (f *costsFlag) Type() string   { return "costs" }
func (f *costsFlag) String() string { return formatPairs(*f) }

func (f *costsFlag) Set(s string) error {
	parse := func(_, written string) (int64, error) { return policy.ParseSize(written) }
	return addPairs(f, s, parse, "write each cost as NAME=N, such as input_tokens=700,output_tokens=200")
}

// amountsFlag is a list of amounts, by currency.
type amountsFlag map[string]policy.Amount

func (f *amountsFlag) Type() string   { return "amounts" }
func (f *amountsFlag) String() string { return formatPairs(*f) }

func (f *amountsFlag) Set(s string) error {
	return addPairs(f, s, policy.ParseCharge, "write each amount as CURRENCY=AMOUNT, such as usd=0.25")
}
