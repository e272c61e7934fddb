package main

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/murmurate/murmurate/policy"
)

// misspelt is the error of cobra's for a flag that does not exist, and for
// one with a wrong value.
type misspelt interface {
	error
	GetSpecifiedName() string
	// GetSpecifiedShortnames is what followed a single dash, if one did.
	GetSpecifiedShortnames() string
}

// nearestFlag adds to an error of the command line the flag that was likely
// meant, if there was none of that name. Before that it is the command that is
// at fault, if there is none: its flags are unknown then.
func nearestFlag(cmd *cobra.Command, err error) error {
	if unknown := unknownCommand(cmd); unknown != nil {
		return unknown
	}
	flag, ok := errors.AsType[misspelt](err)
	if !ok || cmd.Flags().Lookup(flag.GetSpecifiedName()) != nil {
		return err
	}
	name := flag.GetSpecifiedName()
	if short := flag.GetSpecifiedShortnames(); short != "" {
		name = short // such as -cost
	}
	var names []string
	cmd.Flags().VisitAll(func(f *pflag.Flag) { names = append(names, f.Name) })
	near := policy.Nearest(name, names)
	if near == "" {
		return err
	}
	return fmt.Errorf("%w; did you mean --%s?", err, near)
}

// showWithoutValue makes the help show a Boolean flag as --peek, and not as --peek[=true|false].
func showWithoutValue(f *pflag.Flag) {
	if f.Value.Type() == "bool" {
		f.Value = struct{ pflag.Value }{f.Value} // pflag looks for the method IsBoolFlag, which this hides
	}
}

// orVariable ends the help of a flag whose default comes from an environment variable.
func orVariable(name string) string {
	return "; or set " + name + " in the environment"
}
