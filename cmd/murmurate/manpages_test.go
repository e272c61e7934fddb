package main

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/cobra/doc"

	"github.com/murmurate/murmurate/internal/testkit"
)

// The man pages are written by a test, so that the program does not link their generator.
// deploy/manual passes this flag when it builds a release.
var manDir = flag.String("man", "", "write the man pages to this directory")

// The help passes through Markdown on its way to roff, and neither may swallow a part of it.
func TestManPages(t *testing.T) {
	t.Parallel()
	root := documentedRoot()
	standIns := withDescendants(standIn(root))
	for i, cmd := range withDescendants(root) {
		page := manPage(t, standIns[i])
		texts := []string{cmd.Short, cmd.Use, cmd.Example, strings.ReplaceAll(cmd.Long, "#### ", "")}
		for _, f := range allFlags(cmd) {
			texts = append(texts, f.syntax+" "+f.meaning)
		}
		shown := singleSpaced(roffMarkup.ReplaceAllString(page, ""))
		for _, text := range texts {
			if !strings.Contains(shown, singleSpaced(text)) {
				t.Errorf("the man page of %s lacks %q:\n%s", cmd.CommandPath(), text, page)
			}
		}
		if *manDir != "" {
			testkit.Must(t, os.WriteFile(filepath.Join(*manDir, dashedPath(cmd)+".1"), []byte(page), 0o644))
		}
	}
}

// roffMarkup matches requests, changes of font, and the empty character that protects the start of a line.
var roffMarkup = regexp.MustCompile(`(?m)^[.'].*$|\\f[BIPR]|\\&`)

func singleSpaced(text string) string {
	return strings.Join(strings.Fields(text), " ")
}

func allFlags(cmd *cobra.Command) []flagHelp {
	return slices.Concat(describeFlags(cmd.LocalFlags()), describeFlags(cmd.InheritedFlags()))
}

func manPage(t *testing.T, cmd *cobra.Command) string {
	t.Helper()
	// cobra insists on a date, which would make two builds of one commit differ.
	var noDate time.Time
	header := &doc.GenManHeader{Date: &noDate, Source: "Murmurate", Manual: "Murmurate Manual"}
	var roff strings.Builder
	testkit.Must(t, doc.GenMan(cmd, header, &roff))
	return strings.NewReplacer(
		noDate.Format("Jan 2006"), "",
		".nh\n", ".nr HY 0\n", // groff ignores .nh before the title, and would hyphenate flags and paths
		".EX\n", ".RS 4\n.EX\n", // indents code
		".EE\n", ".EE\n.RE\n",
	).Replace(roff.String())
}

// standIn copies cmd and the commands below it for cobra's generator. That reads the texts as
// Markdown, so they are escaped. It would print "--attr=[]" for "--attr NAME=VALUE", so the
// flags are a part of the description instead.
func standIn(cmd *cobra.Command) *cobra.Command {
	var long strings.Builder
	long.WriteString(description(cmd))
	if cmd.HasAvailableSubCommands() {
		long.WriteString("\n\n# COMMANDS")
		for _, sub := range subcommands(cmd) {
			writeDefinition(&long, sub.Name(), sub.Short)
		}
	}
	long.WriteString("\n\n# OPTIONS")
	for _, f := range allFlags(cmd) {
		writeDefinition(&long, f.syntax, f.meaning)
	}

	page := &cobra.Command{
		Use:               escapeMarkdown(cmd.Use + " [flags]"),
		Short:             escapeMarkdown(cmd.Short),
		Long:              long.String(),
		Example:           unindent(cmd.Example),
		RunE:              cmd.RunE, // cobra refers only to commands that can run
		Run:               cmd.Run,
		DisableAutoGenTag: true,
	}
	// Otherwise cobra adds this flag, and a second list of options for it.
	page.Flags().Bool("help", false, "")
	page.Flags().Lookup("help").Hidden = true
	for _, sub := range subcommands(cmd) {
		page.AddCommand(standIn(sub))
	}
	return page
}

// writeDefinition adds an entry to a definition list.
func writeDefinition(markdown *strings.Builder, term, meaning string) {
	fmt.Fprintf(markdown, "\n\n**%s**\n: %s", escapeMarkdown(term), escapeMarkdown(meaning))
}
