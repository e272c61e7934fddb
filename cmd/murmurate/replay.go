package main

import (
	"bufio"
	"cmp"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/murmurate/murmurate/config"
	"github.com/murmurate/murmurate/internal/cli/replay"
)

type replayFlags struct {
	logs          logFlags
	source        config.Source
	against, html string
	top           int
}

func newReplay(sh *shell) *cobra.Command {
	var f replayFlags
	cmd := &cobra.Command{
		Use:   "replay [LOG...]",
		Short: "Show what a configuration would have denied in access logs",
		Long: `Replay runs access logs through the policies of a configuration, at the logs' own
times, and reports what a node behind a gateway would have admitted and denied:
by policy and limit, by client, and over time. It contacts no node, and needs none
of the secrets or certificates that the configuration names.

` + logHelp,
		Example: `  murmurate replay access.log --config murmurate.yaml
  murmurate replay access.log* --config new.yaml --against murmurate.yaml --html report.html
  kubectl logs deploy/gateway | murmurate replay --config murmurate.yaml -o json`,
		Args: cobra.ArbitraryArgs,
		RunE: action(func(cmd *cobra.Command, args []string) error { return sh.replay(cmd, args, &f) }),
	}
	sourceFlags(cmd, &f.source)
	cmd.Flags().StringVar(&f.against, "against", "", "compare with the configuration in `FILE`, usually the one in use today")
	cmd.Flags().StringVar(&f.html, "html", "", "also write a report with plots to `FILE`")
	cmd.Flags().IntVar(&f.top, "top", 10, "list the `N` clients that were hit hardest")
	f.logs.add(cmd)
	return cmd
}

func (sh *shell) replay(cmd *cobra.Command, args []string, f *replayFlags) error {
	if err := sh.completeSource(cmd, &f.source, nil); err != nil {
		return err
	}
	if err := f.check(cmd, args); err != nil {
		return err
	}
	r, err := sh.prepareReplay(f)
	if err != nil {
		return err
	}
	in, err := sh.readLogs(cmd, args, &f.logs, r.Fields())
	if err != nil {
		return err
	}
	defer in.close()
	if sh.getenv("GOGC") == "" {
		paceCollector() // the counters and clients would otherwise take twice their size
	}
	if err := in.each("replaying", r.Add); err != nil {
		return err
	}

	report, err := r.Report(f.top)
	if err != nil {
		return err
	}
	for _, w := range report.Warnings {
		_, _ = fmt.Fprintln(sh.stderr, "warning:", w)
	}
	report.Skipped = int64(in.summary.Skipped)
	report.Logs = texts(in.names)
	if n := in.summary.Skipped; n > 0 {
		in.warnings = append(in.warnings, fmt.Sprintf("skipped %d of %d lines as unreadable", n, in.summary.Lines))
	}
	report.Warnings = append(texts(in.warnings), report.Warnings...) // readLogs has printed these
	if err := sh.print(replayFinding{report, append([]unreadableLine{}, in.unreadable...)}); err != nil {
		return err
	}
	if f.html == "" {
		return nil
	}
	return writeHTML(f.html, report)
}

// check finds mistakes before any log is read.
func (f *replayFlags) check(cmd *cobra.Command, args []string) error {
	for _, name := range []string{"against", "html"} {
		if value := cmd.Flags().Lookup(name).Value.String(); cmd.Flags().Changed(name) && (value == "" || value == "-") {
			return usagef("--%s needs the name of a file", name)
		}
	}
	if f.top < 0 {
		return usagef("--top must be 0 or more, got %d", f.top)
	}
	if f.html == "" {
		return nil
	}
	inputs, err := logSources(args, cmd.InOrStdin())
	if err != nil {
		return err
	}
	for _, path := range []string{f.source.File, f.against} {
		if info, err := os.Stat(path); err == nil { // loading reports the error
			inputs = append(inputs, logSource{info: info})
		}
	}
	return checkHTMLPath(f.html, inputs)
}

// checkHTMLPath refuses a path that cannot be written, or that holds something other than
// a report. With "--html *.log", the shell would otherwise have the first log replaced.
func checkHTMLPath(path string, inputs []logSource) error {
	switch info, err := os.Stat(path); {
	case err != nil:
	case info.IsDir():
		return usagef("--html %s is a directory: name a file", printable(path))
	case slices.ContainsFunc(inputs, logSource{info: info}.sameFile):
		return usagef("--html %s is also an input, and would be overwritten: name another file", printable(path))
	case !info.Mode().IsRegular():
		return nil // opening a pipe twice would end its reader
	case info.Size() > 0 && !isHTML(path):
		return usagef("--html %s exists and is not an HTML file: name another file, or delete it first", printable(path))
	}
	file, err := createOutput(path)
	if err != nil {
		return fmt.Errorf("--html: %w", err)
	}
	file.Discard()
	return nil
}

func isHTML(path string) bool {
	if ext := strings.ToLower(filepath.Ext(path)); ext == ".html" || ext == ".htm" {
		return true
	}
	file, err := os.Open(path) //nolint:gosec // the user named it
	if err != nil {
		return false
	}
	defer func() { _ = file.Close() }()
	const doctype = "<!doctype html"
	start, _ := io.ReadAll(io.LimitReader(file, int64(len(doctype))))
	return strings.EqualFold(string(start), doctype)
}

func writeHTML(path string, report *replay.Report) error {
	file, err := createOutput(path)
	if err == nil {
		defer file.Discard()
		w := bufio.NewWriter(file)
		if err = cmp.Or(report.WriteHTML(w), w.Flush()); err == nil {
			err = file.Commit()
		}
	}
	if err != nil {
		return fmt.Errorf("--html: %w", err)
	}
	return nil
}

func (sh *shell) prepareReplay(f *replayFlags) (*replay.Replay, error) {
	cfg, err := sh.loadForReplay(f.source)
	if err != nil {
		return nil, err
	}
	if f.against == "" {
		return replay.New(cfg, nil)
	}
	source := f.source
	source.File = f.against
	against, err := sh.loadForReplay(source)
	if err != nil {
		return nil, err
	}
	return replay.New(cfg, &against)
}

func (sh *shell) loadForReplay(source config.Source) (replay.Config, error) {
	cfg, warnings, err := replay.Load(source)
	if err != nil {
		return replay.Config{}, err
	}
	if cfg.BuiltIn() {
		warnings = append(warnings, config.Fault{Detail: "no policies are configured, so the built-in default policy applies; name a file that has policies with --config"})
	}
	sh.warn(withoutRepeats(warnings))
	return replay.Config{Name: cmp.Or(source.File, "The default configuration"), Config: cfg}, nil
}

// withoutRepeats keeps the first of the warnings with equal text, which many policies can share.
func withoutRepeats(warnings []config.Fault) (kept []config.Fault) {
	count := make(map[string]int)
	for _, w := range warnings {
		count[w.Detail]++
		if count[w.Detail] == 1 {
			kept = append(kept, w)
		}
	}
	for i := range kept {
		if n := count[kept[i].Detail]; n > 1 {
			kept[i].Detail += fmt.Sprintf(" (and in %d more)", n-1)
		}
	}
	return kept
}

// replayFinding is the result of replay.
type replayFinding struct {
	*replay.Report
	Unreadable []unreadableLine `json:"unreadable"`
}

func (f replayFinding) text(w *strings.Builder) { f.WriteText(w) }

func texts(all []string) []replay.Text {
	converted := make([]replay.Text, len(all))
	for i, s := range all {
		converted[i] = replay.Text(s)
	}
	return converted
}
