package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/murmurate/murmurate/config"
	"github.com/murmurate/murmurate/config/diff"
	"github.com/murmurate/murmurate/internal/base/plaintext"
)

func newConfigDiff(sh *shell) *cobra.Command {
	var (
		source config.Source
		node   client
	)
	cmd := &cobra.Command{
		Use:   "diff [FILE]",
		Short: "Show what a configuration would change on a running node",
		Long: `Diff compares FILE, and the files in its policies_dir, with what a running node has
loaded. It lists the policies, limits and settings that differ, the counters that
would start from zero, and the settings that need a restart. It warns if a limit
falls to a tenth or less, which is often a typo. It changes nothing, and prints no
secret. FILE defaults to MURMURATE_CONFIG.

It exits with code 4 if durable counts would or may no longer apply, and says how to
keep them. If the node would refuse the file because a limit is in use, it also prints
the start_over that allows the change. It checks only the syntax and the policies of
FILE, so run "config validate" too.

A setting that the node has from its environment or flags counts as unchanged, unless
you set its variable for this command. Pass --expand-env if the node runs with it.

It needs an admin token, unless the node listens on loopback and has no tokens.`,
		Example: `  murmurate config diff new.yaml
  murmurate config diff new.yaml --server http://10.0.0.1:7380 --token-file admin.token
  murmurate config diff new.yaml -o json`,
		Args: cobra.MaximumNArgs(1),
		RunE: action(func(cmd *cobra.Command, args []string) error {
			if err := sh.completeSource(cmd, &source, args); err != nil {
				return err
			}
			if source.File == "" {
				return usagef("FILE is missing")
			}
			outline, warnings, err := config.Outline(source)
			if err != nil {
				return err
			}
			sh.warn(warnings)

			a, err := node.do(cmd.Context(), http.MethodPost, "/v1/config/diff", outline)
			if err != nil {
				return explainDiffRefusal(err)
			}
			var diff configDiff
			if err := json.Unmarshal(a.body, &diff); err != nil || diff.Changes == nil {
				return errors.Join(errors.New("the answer is not a comparison of configurations; check --server"), err)
			}
			if err := sh.print(diff); err != nil {
				return err
			}
			return diff.verdict()
		}),
	}
	sourceFlags(cmd, &source)
	node.flags(sh, cmd)
	return cmd
}

// explainDiffRefusal replaces the node's errors that do not say what to do about this command.
func explainDiffRefusal(err error) error {
	refusal, ok := errors.AsType[*problem](err)
	switch {
	case ok && refusal.status == http.StatusNotFound && refusal.wrongAddress == "":
		return errors.New("the node cannot compare configurations, because it is embedded without a configuration file; name another with --server")
	case ok && refusal.status == http.StatusRequestEntityTooLarge:
		return errors.New("the configuration has too many policies and tiers to send; reload it on one node first, and read the comparison in that node's log")
	}
	return err
}

// errLosesCounts ends a comparison that has found a loss of durable counts.
var errLosesCounts = errors.New("durable counts would no longer apply")

// configDiff is the response of POST /v1/config/diff.
type configDiff struct{ diff.Diff }

// verdict returns the error that gives the command its exit code.
func (d configDiff) verdict() error {
	step := diff.HowToStartOver(d.Losses)
	switch {
	case slices.ContainsFunc(d.Losses, func(l diff.Loss) bool { return l.Protected }):
		return fmt.Errorf("%w, and the node will refuse the file because the policy is protected; %s", errLosesCounts, diff.HowToProceed)
	case step != "":
		return fmt.Errorf("%w, and the node will refuse the file; follow the fix, or, %s", errLosesCounts, step)
	case slices.ContainsFunc(d.Losses, func(l diff.Loss) bool { return l.Durable && !l.Possible && !l.Meant }):
		return fmt.Errorf("%w; follow the fix, unless you mean them to start from zero", errLosesCounts)
	case d.LosesDurableCounts():
		return fmt.Errorf("%w to clients that send what is described above; the node will accept the file, so follow the fix unless you have no such clients", errLosesCounts)
	}
	return nil
}

func (d configDiff) text(w *strings.Builder) {
	// The node has written these texts, so none may start a line of its own.
	line := func(text string) { fmt.Fprintln(w, plaintext.EscapeLine(text)) }
	remark := func(label, subject, problem, fix string) {
		line("")
		line(label + ": " + subject)
		line("  " + problem)
		line("  fix: " + fix)
	}

	if len(d.Changes) == 0 {
		line("no changes")
	}
	for _, c := range d.Changes {
		line(c.String())
	}
	for _, l := range d.Losses {
		remark(lossLabel(&l), lossSubject(&l), l.Problem, l.Fix)
	}
	for _, warning := range d.Warnings {
		subject := "the node"
		if warning.Policy != "" {
			subject = "policy " + warning.Policy
		}
		remark("warning", subject, warning.Problem, warning.Fix)
	}
}

func lossLabel(l *diff.Loss) string {
	switch {
	case l.Protected:
		return "loses protected counts"
	case l.Meant:
		return "starts over, as the file says"
	case l.Durable && l.Possible:
		return "may lose durable counts"
	case l.Durable:
		return "loses durable counts"
	case l.Possible:
		return "may lose counts that are not durable"
	}
	return "loses counts that are not durable"
}

func lossSubject(l *diff.Loss) string {
	if l.Policy == "" {
		return "every policy"
	}
	subject := "policy " + l.Policy + ", limit " + l.Limit
	if l.Setting != "" {
		subject += ", because of " + l.Setting
	}
	return subject
}
