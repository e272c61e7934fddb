package main

import (
	"flag"
	"fmt"
	"os"
	"regexp"
	"slices"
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
	root := documentedRoot()
	shared := sharedFlagsOf(t, root)
	for _, cmd := range withDescendants(root) {
		if hasSection(cmd) {
			writeSection(&page, cmd, shared)
		}
		if cmd == root {
			writeSharedFlags(&page, shared)
		}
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

// sharedFlags are flags that several commands have with the same help. The page lists them once.
type sharedFlags struct {
	kind  string // "node" for the node flags
	help  string // Markdown, which is left out of the commands' own descriptions
	flags []flagHelp
}

// tokenException ends a sentence in the help of each command that needs a token. The page says it once.
const tokenException = ", unless the node listens on loopback and has no tokens"

func sharedFlagsOf(t *testing.T, root *cobra.Command) []sharedFlags {
	t.Helper()
	commands := make(map[string]*cobra.Command)
	for _, cmd := range subcommands(root) {
		commands[cmd.Name()] = cmd
	}
	flagsOf := func(command string, names ...string) []flagHelp {
		var chosen pflag.FlagSet
		for _, name := range names {
			f := commands[command].LocalFlags().Lookup(name)
			if f == nil {
				t.Fatalf("%s has no flag --%s", command, name)
			}
			chosen.AddFlag(f)
		}
		return describeFlags(&chosen)
	}
	return []sharedFlags{
		{
			kind:  "node",
			help:  "These flags say which running node a command asks. No command needs a token if the node listens on loopback and has no tokens.",
			flags: flagsOf("peek", "server", "token-file"),
		},
		{
			kind:  "request",
			help:  escapeMarkdown(singleSpaced(targetHelp)),
			flags: flagsOf("peek", "attr", "cookie", "header", "host", "ip", "method", "path", "query"),
		},
		{
			kind:  "configuration",
			help:  "These flags say how a command reads the [configuration](configuration.md).",
			flags: flagsOf("serve", "config", "expand-env"),
		},
		{
			kind:  "log",
			help:  escapeMarkdown(singleSpaced(logHelp)),
			flags: flagsOf("replay", "date-order", "field", "format", "log-format", "timezone"),
		},
	}
}

func writeSharedFlags(page *strings.Builder, shared []sharedFlags) {
	page.WriteString("\n## Shared flags\n\nEvery command accepts `--output` and `--help`. A command's section says which of the following flags it also takes.\n")
	for _, s := range shared {
		fmt.Fprintf(page, "\n### The %s flags\n\n%s\n", s.kind, s.help)
		writeFlagTable(page, s.flags)
	}
}

// hasSection is false for the shells of the command completion, whose help is cobra's and nearly the same for all.
func hasSection(cmd *cobra.Command) bool {
	return !cmd.HasParent() || cmd.Parent().Name() != "completion"
}

// emptyParagraph matches the space that is left where a paragraph, or its beginning, has been removed.
var emptyParagraph = regexp.MustCompile(`\n\n\s+`)

func writeSection(page *strings.Builder, cmd *cobra.Command, shared []sharedFlags) {
	help := strings.ReplaceAll(description(cmd), tokenException, "")
	flags := describeFlags(cmd.LocalFlags())
	var sharedLinks []string
	for _, s := range shared {
		others := slices.DeleteFunc(slices.Clone(flags), func(f flagHelp) bool { return slices.Contains(s.flags, f) })
		if hasAll := len(flags)-len(others) == len(s.flags); hasAll {
			flags = others
			help = strings.ReplaceAll(help, s.help, "")
			sharedLinks = append(sharedLinks, fmt.Sprintf("[%s flags](#the-%s-flags)", s.kind, s.kind))
		}
	}
	help = strings.TrimSpace(emptyParagraph.ReplaceAllString(help, "\n\n"))

	fmt.Fprintf(page, "\n## %s\n\n", cmd.CommandPath())
	fmt.Fprintf(page, "```text\n%s\n```\n\n", synopsis(cmd))
	fmt.Fprintf(page, "%s\n", help)
	if cmd.Example != "" {
		fmt.Fprintf(page, "\n```sh\n%s\n```\n", unindent(cmd.Example))
	}
	if cmd.HasAvailableSubCommands() {
		writeCommandTable(page, subcommands(cmd))
	}
	if len(flags) > 0 {
		writeFlagTable(page, flags)
	}
	if len(sharedLinks) > 0 {
		fmt.Fprintf(page, "\nIt takes the %s.\n", strings.Join(sharedLinks, " and the "))
	}
}

func writeCommandTable(page *strings.Builder, commands []*cobra.Command) {
	page.WriteString("\n| Command | Purpose |\n|---|---|\n")
	for _, cmd := range commands {
		name := "`" + cmd.Name() + "`"
		if hasSection(cmd) {
			name = fmt.Sprintf("[%s](#%s)", name, dashedPath(cmd))
		}
		fmt.Fprintf(page, "| %s | %s |\n", name, escapeMarkdown(cmd.Short))
	}
}

func writeFlagTable(page *strings.Builder, flags []flagHelp) {
	page.WriteString("\n| Flag | Meaning |\n|---|---|\n")
	for _, f := range flags {
		fmt.Fprintf(page, "| `%s` | %s |\n", f.syntax, escapeMarkdown(f.meaning))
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
