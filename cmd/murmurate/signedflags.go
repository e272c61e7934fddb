package main

import (
	"errors"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/murmurate/murmurate/policy"
)

// signedFlags is like flags for an adjustment, whose numbers may be negative.
func (c *charge) signedFlags(cmd *cobra.Command) {
	c.Cost = new(int64)
	flags := cmd.Flags()
	flags.Var((*signedCostFlag)(c.Cost), "cost", "add `N` units, or subtract them if N is negative")
	flags.Var(signedCostsFlag{&c.Costs}, "costs", "add these costs by limit name or unit, as `NAME=N,...`; only those limits change, and those that take their overflow (spill_to)")
	flags.Var(signedAmountsFlag{&c.Amounts}, "amounts", "add these amounts to money limits, as `CURRENCY=AMOUNT,...`")
}

// explainBareNumber is nearestFlag for "adjust acme -500", where cobra takes the number for flags.
func explainBareNumber(cmd *cobra.Command, err error) error {
	if flag, ok := errors.AsType[misspelt](err); ok {
		number := "-" + flag.GetSpecifiedShortnames()
		if _, invalid := policy.ParseSignedSize(number); invalid == nil {
			return usagef("%s needs a flag: write --cost %[1]s", number)
		}
	}
	return nearestFlag(cmd, err)
}

type signedCostFlag int64

func (f *signedCostFlag) Type() string   { return "cost" }
func (f *signedCostFlag) String() string { return strconv.FormatInt(int64(*f), 10) }

func (f *signedCostFlag) Set(s string) error {
	n, err := policy.ParseSignedSize(s)
	*f = signedCostFlag(n)
	return err
}

type signedCostsFlag struct{ *costsFlag }

func (f signedCostsFlag) Set(s string) error {
	parse := func(_, written string) (int64, error) { return policy.ParseSignedSize(written) }
	return addPairs(f.costsFlag, s, parse, "write each cost as NAME=N, such as tokens=-500")
}

type signedAmountsFlag struct{ *amountsFlag }

func (f signedAmountsFlag) Set(s string) error {
	return addPairs(f.amountsFlag, s, policy.ParseSignedCharge, "write each amount as CURRENCY=AMOUNT, such as usd=-2.50")
}
