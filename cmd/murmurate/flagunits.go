package main

import (
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/murmurate/murmurate/policy"
)

// acceptUnits lets the number and duration flags of cmd take the spellings
// of the configuration, such as 10k, 1.0 and 15min.
func acceptUnits(cmd *cobra.Command) {
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		switch f.Value.Type() {
		case "int", "int64":
			f.Value = sizeValue{f.Value}
		case "duration":
			f.Value = durationValue{f.Value}
			if f.DefValue == "0s" {
				f.DefValue = "0" // the help omits this default for any type
			}
		}
	})
}

type sizeValue struct{ pflag.Value }

func (v sizeValue) Set(s string) error {
	if v.Value.Set(s) == nil {
		return nil
	}
	n, err := policy.ParseSize(s)
	if err != nil {
		return err
	}
	return v.Value.Set(strconv.FormatInt(n, 10))
}

type durationValue struct{ pflag.Value }

func (v durationValue) Set(s string) error {
	if v.Value.Set(strings.TrimSpace(s)) == nil {
		return nil
	}
	period, err := policy.ParsePeriod(s)
	if err != nil {
		return err
	}
	return v.Value.Set(period.Length.String())
}
