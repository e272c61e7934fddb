package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/murmurate/murmurate/internal/base/plaintext"
	"github.com/murmurate/murmurate/internal/doctor"
)

func newDoctor(sh *shell) *cobra.Command {
	var node client
	cmd := &cobra.Command{
		Use:   "doctor",
		Short: "Report what is unsafe in a running cluster, and how to fix it",
		Long: `Doctor asks one node to examine every member of its cluster, including embedded
nodes. It reports a missing or weak secret, tokens that are easy to guess, trusted
proxies such as 0.0.0.0/0, too few nodes, missing disks, too little memory,
differing versions or policies, failed readiness conditions, and overrides whose
one-line limit gets no checks. It changes nothing, and prints no secret.

It exits with code 4 if there are warnings, or else with code 5 if a member could
not be examined. A note describes something that may be intended, and never
changes the exit code.

It needs an admin token, unless the node listens on loopback and has no tokens.`,
		Example: `  murmurate doctor
  murmurate doctor --server http://10.0.0.1:7380 --token-file admin.token
  murmurate doctor -o json`,
		Args: arguments(),
		RunE: action(func(cmd *cobra.Command, _ []string) error {
			a, err := node.get(cmd.Context(), "/v1/doctor")
			if err != nil {
				return err
			}
			var report doctorReport
			if err := json.Unmarshal(a.body, &report); err != nil || report.members() == 0 {
				return errors.Join(errors.New("the answer is not a report on a cluster; check --server"), err)
			}
			if err := sh.print(report); err != nil {
				return err
			}
			return report.verdict()
		}),
	}
	node.flags(sh, cmd)
	return cmd
}

// doctorReport is the response of GET /v1/doctor.
type doctorReport doctor.Report

func (r doctorReport) members() int { return len(r.Examined) + len(r.NotExamined) }

func (r doctorReport) warnings() (count int) {
	for _, f := range r.Findings {
		if f.Level != doctor.Note {
			count++
		}
	}
	return count
}

// verdict returns the error that gives the command its exit code.
func (r doctorReport) verdict() error {
	switch {
	case r.warnings() > 0:
		return errUnsafe
	case len(r.NotExamined) > 0:
		return &unreachableError{"not every member was examined"}
	}
	return nil
}

func (r doctorReport) text(w *strings.Builder) {
	// Another member wrote these texts, so none may start a line of its own.
	line := func(text string) { fmt.Fprintln(w, plaintext.EscapeLine(text)) }
	for _, f := range r.Findings {
		line(fmt.Sprintf("%s: %s (%s)", f.Level, f.Check, r.where(f.Nodes)))
		line("  " + f.Problem)
		line("  fix: " + f.Fix)
		line("")
	}
	for _, name := range slices.Sorted(maps.Keys(r.NotExamined)) {
		line("not examined: " + name)
		line("  " + r.NotExamined[name])
		line("")
	}
	warnings := r.warnings()
	fmt.Fprintf(w, "examined %d of %s: %s, %s\n", len(r.Examined), counted(r.members(), "member", "members"),
		counted(warnings, "warning", "warnings"), counted(len(r.Findings)-warnings, "note", "notes"))
}

// where describes the nodes that have a finding.
func (r doctorReport) where(nodes []string) string {
	switch {
	case len(nodes) == 0:
		return "the cluster"
	case len(nodes) > 1 && len(nodes) == r.members():
		return "every member"
	}
	return strings.Join(nodes, ", ")
}
