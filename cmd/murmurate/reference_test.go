package main

import (
	"flag"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/murmurate/murmurate/internal/testkit"
)

//go:generate go test -run ^TestCommandReference$ . -update

var update = flag.Bool("update", false, "write the command reference")

const referenceFile = "../../docs/reference/commands.md"

const referenceIntroduction = `# Commands

<!-- Written by "go generate ./cmd/murmurate": edit the help texts in cmd/murmurate. -->

This page has the help of every command. You can also read it with ` + "`murmurate config diff --help`" + ` or, if you
installed the Debian package, with ` + "`man murmurate-config-diff`" + `.
`

func TestCommandReference(t *testing.T) {
	t.Parallel()
	var page strings.Builder
	page.WriteString(referenceIntroduction)
	for _, cmd := range withDescendants(documentedRoot()) {
		writeSection(&page, cmd)
	}
	if *update {
		testkit.Must(t, os.WriteFile(referenceFile, []byte(page.String()), 0o644))
	}
	committed, err := os.ReadFile(referenceFile)
	testkit.Must(t, err)
	if string(committed) != page.String() {
		t.Errorf("%s differs from the help of the commands: run go generate ./cmd/murmurate", referenceFile)
	}
}

// documentedRoot returns the commands with an empty environment, because variables
// such as MURMURATE_SERVER change the defaults in the help.
func documentedRoot() *cobra.Command {
	return newRoot(&shell{output: formatTable})
}

// subcommands returns the commands directly below cmd, without help and hidden ones.
func subcommands(cmd *cobra.Command) (available []*cobra.Command) {
	for _, sub := range cmd.Commands() {
		if sub.IsAvailableCommand() {
			available = append(available, sub)
		}
	}
	return available
}

// withDescendants returns cmd and all commands below it, in alphabetical order.
func withDescendants(cmd *cobra.Command) []*cobra.Command {
	all := []*cobra.Command{cmd}
	for _, sub := range subcommands(cmd) {
		all = append(all, withDescendants(sub)...)
	}
	return all
}

func writeSection(page *strings.Builder, cmd *cobra.Command) {
	fmt.Fprintf(page, "\n## %s\n\n", cmd.CommandPath())
	fmt.Fprintf(page, "```text\n%s\n```\n\n", synopsis(cmd))
	fmt.Fprintf(page, "%s\n", description(cmd))
	if cmd.Example != "" {
		fmt.Fprintf(page, "\n```sh\n%s\n```\n", unindent(cmd.Example))
	}
	if cmd.HasAvailableSubCommands() {
		page.WriteString("\n| Command | Purpose |\n|---|---|\n")
		for _, sub := range subcommands(cmd) {
			fmt.Fprintf(page, "| [`%s`](#%s) | %s |\n", sub.Name(), dashedPath(sub), escapeMarkdown(sub.Short))
		}
	}
	if cmd.HasAvailableLocalFlags() {
		page.WriteString("\n| Flag | Meaning |\n|---|---|\n")
		for _, f := range describeFlags(cmd.LocalFlags()) {
			fmt.Fprintf(page, "| `%s` | %s |\n", f.syntax, escapeMarkdown(f.meaning))
		}
	}
	if !cmd.HasParent() {
		page.WriteString("\nEvery command accepts `--output` and `--help`.\n")
	}
}

// dashedPath is the anchor of a command's section, and the name of its man page.
func dashedPath(cmd *cobra.Command) string {
	return strings.ReplaceAll(cmd.CommandPath(), " ", "-")
}

// synopsis returns the forms of a command line, one on each line.
func synopsis(cmd *cobra.Command) string {
	// Whether cobra adds "[flags]" depends on whether it has merged the inherited flags yet.
	forms := strings.TrimSuffix(cmd.UseLine(), " [flags]") + " [flags]"
	if cmd.HasAvailableSubCommands() {
		forms += "\n" + cmd.CommandPath() + " COMMAND"
	}
	return forms
}

// description converts a command's help to Markdown. An indented paragraph is code.
func description(cmd *cobra.Command) string {
	help := cmd.Long
	if help == "" {
		help = cmd.Short + "."
	}
	var blocks []string
	for paragraph := range strings.SplitSeq(strings.TrimSpace(help), "\n\n") {
		if indentation.MatchString(paragraph) {
			blocks = append(blocks, "```\n"+unindent(paragraph)+"\n```")
			continue
		}
		// The help of cobra's completion commands has headings, which would split the section.
		paragraph = strings.TrimPrefix(paragraph, "#### ")
		// On a line of its own, text that starts with "- " would become a list.
		oneLine := strings.Join(strings.Fields(paragraph), " ")
		blocks = append(blocks, escapeMarkdown(oneLine))
	}
	if len(cmd.Aliases) > 0 {
		blocks = append(blocks, "Alias: "+strings.Join(cmd.Aliases, ", ")+".")
	}
	return strings.Join(blocks, "\n\n")
}

var (
	indentation = regexp.MustCompile(`(?m)^(  |\t)`)
	// An underscore is markup only at the edge of a word.
	markup = regexp.MustCompile("[\\\\`*<>\\[\\]|]|\\b_|_\\b")
)

func unindent(code string) string {
	return indentation.ReplaceAllString(code, "")
}

func escapeMarkdown(text string) string {
	return markup.ReplaceAllString(text, `\$0`)
}

// flagHelp is the two columns of a flag's line in the help.
type flagHelp struct {
	syntax  string // such as "-n, --limit N"
	meaning string // with the default
}

func describeFlags(flags *pflag.FlagSet) (all []flagHelp) {
	flags.VisitAll(func(f *pflag.Flag) {
		if f.Hidden {
			return
		}
		// pflag formats only whole sets, and it alone knows which defaults the help shows.
		var single pflag.FlagSet
		showWithoutValue(f)
		single.AddFlag(f)
		line := strings.TrimSpace(single.FlagUsages())
		syntax, meaning, _ := strings.Cut(line, "   ")
		all = append(all, flagHelp{syntax, meaning})
	})
	return all
}
