package main

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/murmurate/murmurate/internal/cli/accesslog"
)

// maxUnreadable is how many unreadable lines are shown, of all files together.
const maxUnreadable = 5

// logHelp describes the LOG arguments, for a command's help.
const logHelp = `Each LOG is an access log, plain or gzipped, and the format is detected. For your
own nginx or Apache format, use --log-format. Lines and files may be in any order.
With - or no LOG, standard input is read. Large logs are sorted in a temporary
file in TMPDIR, which is deleted when the command ends.`

// logFlags are the flags of the commands that read access logs.
type logFlags struct {
	format, timezone, dateOrder string
	logFormats, fields          []string
}

func (f *logFlags) add(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.StringVar(&f.format, "format", "auto", "the logs' `FORMAT`: auto, combined, json, logfmt, envoy, haproxy, w3c, alb, uvicorn or csv")
	flags.StringArrayVar(&f.logFormats, "log-format", nil, "read lines with this nginx log_format or Apache LogFormat `STRING`, with or without the directive; may be repeated")
	flags.StringArrayVar(&f.fields, "field", nil, "take a value from a field of the log, written `NAME=FIELD`, such as ip=client.address; may be repeated")
	flags.StringVar(&f.timezone, "timezone", "UTC", "the IANA time `ZONE` of logged times that name none, or Local")
	flags.StringVar(&f.dateOrder, "date-order", "", "the `ORDER` of day and month in a date such as 01/02/2024: dmy or mdy")
}

func (f *logFlags) options() (o accesslog.Options, err error) {
	o.Format, err = accesslog.ParseFormat(f.format)
	if err != nil {
		return o, usagef("--format: %v", err)
	}
	o.Fields, err = accesslog.ParseMappings(f.fields)
	if err != nil {
		return o, usagef("--field: %v", err)
	}
	o.LogFormat, err = accesslog.ParseLogFormat(f.logFormats, o.Fields)
	if err != nil {
		return o, usagef("--log-format: %v", err)
	}
	if o.LogFormat != nil && o.Format != accesslog.Auto {
		return o, usagef("both --format and --log-format were given: give one of them")
	}
	o.DateOrder, err = accesslog.ParseDateOrder(f.dateOrder)
	if err != nil {
		return o, usagef("--date-order: %v", err)
	}
	o.Location, err = time.LoadLocation(f.timezone)
	if err != nil {
		return o, usagef("--timezone must be an IANA time zone such as Europe/Berlin, or Local, got %q", f.timezone)
	}
	return o, nil
}

// logInput is the requests of the logs that a command was given.
type logInput struct {
	sh     *shell
	sorted *accesslog.Sorter
	// names are those of the logs, safe to print.
	names []string
	// summary is the sum of all logs. Its Unreadable and Warnings are empty.
	summary    accesslog.Summary
	unreadable []unreadableLine
	warnings   []string
}

// unreadableLine is safe to print.
type unreadableLine struct {
	File string `json:"file"`
	accesslog.BadLine
}

// readLogs reads and sorts the logs that args name, and reports unreadable lines and other
// warnings on standard error. There is at least one request. The caller must close the result.
//
// Ctrl-C needs no handler: the temporary file ends with the process.
func (sh *shell) readLogs(cmd *cobra.Command, args []string, flags *logFlags, keep accesslog.SortFields) (*logInput, error) {
	options, err := flags.options()
	if err != nil {
		return nil, err
	}
	sources, err := logSources(args, cmd.InOrStdin())
	if err != nil {
		return nil, err
	}
	in := &logInput{sh: sh, sorted: accesslog.NewSorter(keep)}
	progress := sh.newLogProgress("reading", totalSize(sources), true)
	for i, source := range sources {
		if slices.ContainsFunc(sources[:i], source.sameFile) {
			in.warnings = append(in.warnings, source.name+" is given more than once, and its requests count each time")
		}
		if err = in.read(source, options, progress); err != nil {
			break
		}
	}
	progress.clear()
	if err == nil && in.sorted.Len() == 0 {
		err = errors.New("the logs are empty")
		if len(sources) == 1 {
			in.warnings = nil
			err = fmt.Errorf("%s is empty", sources[0].name)
		}
	}
	in.report()
	if err != nil {
		in.close()
		return nil, err
	}
	return in, nil
}

func (in *logInput) read(source logSource, options accesslog.Options, progress logProgress) error {
	r := source.stdin
	if r == nil {
		file, err := os.Open(source.path)
		if err != nil {
			return source.cannotRead(err)
		}
		defer func() { _ = file.Close() }()
		r = file
	}
	var sortErr error
	summary, err := accesslog.Read(io.TeeReader(r, progress), options, func(record *accesslog.Record) error {
		sortErr = in.sorted.Add(record)
		return sortErr
	})
	in.names = append(in.names, source.name)
	in.summary.Add(summary)
	for _, w := range summary.Warnings {
		in.warnings = append(in.warnings, source.name+": "+w)
	}
	unreadable := errors.Is(err, accesslog.ErrNoRequests) && summary.Lines > 0
	if unreadable {
		in.unreadable = nil // make room for the lines that explain the error
	}
	for _, line := range summary.Unreadable[:min(len(summary.Unreadable), maxUnreadable-len(in.unreadable))] {
		in.unreadable = append(in.unreadable, unreadableLine{source.name, line})
	}
	switch {
	case sortErr != nil:
		return sortErr
	case unreadable && options.LogFormat != nil:
		return fmt.Errorf("%s: %w; check that --log-format is the format that wrote this file, or leave the file out", source.name, err)
	case unreadable && summary.Advice() != "":
		return fmt.Errorf("%s: %w; %s", source.name, err, summary.Advice())
	case unreadable:
		return fmt.Errorf("%s: %w; if nginx or Apache wrote it, give its format with --log-format; "+
			"otherwise leave the file out, or see docs/guides/choosing-limits.md#log-formats for the formats and for --field", source.name, err)
	case errors.Is(err, accesslog.ErrNoRequests):
		in.warnings = append(in.warnings, source.name+" is empty") // as a log is after rotation
	case err != nil:
		return source.cannotRead(err)
	}
	return nil
}

func (in *logInput) report() {
	for _, w := range in.warnings {
		_, _ = fmt.Fprintln(in.sh.stderr, "warning:", w)
	}
	skipped := in.summary.Skipped
	if skipped == 0 {
		return
	}
	_, _ = fmt.Fprintf(in.sh.stderr, "warning: skipped %d of %d lines as unreadable:\n", skipped, in.summary.Lines)
	for _, u := range in.unreadable {
		_, _ = fmt.Fprintf(in.sh.stderr, "  %s:%d: %s\n    %s\n", u.File, u.Line, u.Reason, u.Text)
	}
	if more := skipped - len(in.unreadable); more > 0 {
		_, _ = fmt.Fprintf(in.sh.stderr, "  ... and %d more\n", more)
	}
}

// each is [accesslog.Sorter.Each], with progress under the given label.
func (in *logInput) each(label string, visit func(*accesslog.Record) error) error {
	progress := in.sh.newLogProgress(label, in.sorted.Len(), false)
	defer progress.clear()
	visited := 0
	return in.sorted.Each(func(r *accesslog.Record) error {
		visited++
		if visited%progressBatch == 0 {
			progress.add(progressBatch)
		}
		return visit(r)
	})
}

func (in *logInput) close() { in.sorted.Close() }

// logSource is one LOG argument.
type logSource struct {
	name  string // safe to print
	path  string
	stdin io.Reader   // nil for a path
	info  fs.FileInfo // nil if standard input is not a file
}

// logSources checks every argument, so that a mistake in the last one is reported at once.
func logSources(args []string, stdin io.Reader) ([]logSource, error) {
	piped := logSource{name: "standard input", stdin: stdin}
	if file, ok := stdin.(*os.File); ok {
		piped.info, _ = file.Stat() // reading will report what is wrong
	}
	if len(args) == 0 {
		if piped.info != nil && piped.info.Mode()&fs.ModeCharDevice != 0 {
			return nil, usagef("LOG is missing: name an access log, or pipe one to standard input")
		}
		args = []string{"-"}
	}
	var sources []logSource
	for i, arg := range args {
		source := piped
		switch {
		case arg == "":
			return nil, usagef("LOG must not be empty")
		case arg != "-":
			source = logSource{name: printable(arg), path: arg}
			var err error
			source.info, err = os.Stat(arg)
			if err != nil {
				return nil, source.cannotRead(err)
			}
		case slices.Contains(args[:i], "-"):
			return nil, usagef("- is given twice, but standard input can be read only once")
		}
		if source.info != nil && source.info.IsDir() {
			return nil, fmt.Errorf("%s is a directory: name the logs in it, for example with a * in the path", source.name)
		}
		sources = append(sources, source)
	}
	return sources, nil
}

func (s logSource) sameFile(other logSource) bool {
	return s.info != nil && other.info != nil && os.SameFile(s.info, other.info)
}

func (s logSource) cannotRead(err error) error {
	if path, ok := errors.AsType[*fs.PathError](err); ok {
		err = path.Err // its path is not safe to print
	}
	return fmt.Errorf("cannot read %s: %w", s.name, err)
}

// totalSize returns the bytes to read, or -1 if a source is a pipe.
func totalSize(sources []logSource) (total int64) {
	for _, s := range sources {
		if s.info == nil || !s.info.Mode().IsRegular() {
			return -1
		}
		total += s.info.Size()
	}
	return total
}
