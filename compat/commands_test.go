package compat

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

func TestCommandLine(t *testing.T) {
	t.Parallel()
	f := facts{}
	addCommand(t, f)
	f.compare(t, "commands.txt")
}

var (
	helpFlag    = regexp.MustCompile(`(?m)^ +(?:(-\w), )?(--[\w-]+)( '[^']*'| \S+)?  .*?(?:\(default ("\S*"|\d\S*)\))?$`)
	commandName = regexp.MustCompile(`(?m)^([a-z]+)\t`)
)

// addCommand adds the flags of a command and of all its subcommands.
func addCommand(t *testing.T, f facts, command ...string) {
	name := strings.Join(append([]string{"murmurate"}, command...), " ")
	help, _ := run(t, nil, append(slices.Clone(command), "--help")...)
	for _, m := range helpFlag.FindAllStringSubmatch(help, -1) {
		short := m[1]
		long := m[2]
		argument := m[3]
		preset := m[4]
		if argument != "" {
			argument = " VALUE"
		}
		f.addf("%s %s%s", name, long, argument)
		if short != "" {
			f.addf("%s %s means %s", name, short, long)
		}
		if preset != "" {
			f.addf("%s %s defaults to %s", name, long, preset)
		}
	}
	completions, _ := run(t, nil, slices.Concat([]string{"__complete"}, command, []string{""})...)
	for _, m := range commandName.FindAllStringSubmatch(completions, -1) {
		if m[1] != "help" {
			addCommand(t, f, append(slices.Clone(command), m[1])...)
		}
	}
}
