package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/signal"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/murmurate/murmurate/internal/store/backupfile"
	"github.com/murmurate/murmurate/limiter"
)

// standardStream is the FILE that means standard input or output.
const standardStream = "-"

func newBackup(sh *shell) *cobra.Command {
	var node client
	cmd := &cobra.Command{
		Use:   "backup FILE",
		Short: "Save the cluster's quotas and run-time overrides to a file",
		Long: `Backup saves the quotas, durable counters and run-time overrides of the whole
cluster while it serves. You can ask any node; it collects the data from the others.
It needs an admin token, unless the node listens on loopback and has no tokens.

If part of the data is unavailable, the node retries for ten seconds, and then
the backup fails. FILE is replaced only by a complete, verified backup, and only
its owner can read it. If FILE is -, the backup goes to standard output, and the
summary to standard error.

The file holds fingerprints of keys, which only a cluster with the same identity
key can use. That key is not in the file: save the output of
'murmurate config identity-key' too.`,
		Example: `  murmurate backup quotas.backup
  murmurate backup - --server http://10.0.0.7:7380 --token-file admin.token | gzip >quotas.backup.gz`,
		Args: arguments("FILE"),
		RunE: action(func(cmd *cobra.Command, args []string) (err error) {
			made := backupMade{File: args[0]}
			report := *sh
			switch {
			case args[0] == "":
				return usagef("FILE is empty")
			case args[0] != standardStream && !isSameFile(args[0], sh.stdout):
				made.Summary, err = sh.backupToFile(cmd.Context(), &node, args[0])
			case onTerminal(sh.stdout):
				return usagef("a backup is binary: give a FILE, or redirect standard output")
			default:
				report.stdout = sh.stderr
				made.Summary, err = sh.download(cmd.Context(), &node, sh.stdout)
			}
			if err != nil {
				return err
			}
			return report.print(made)
		}),
	}
	node.flags(sh, cmd)
	return cmd
}

// isSameFile reports whether path is another name of stream, such as /dev/stdout.
func isSameFile(path string, stream io.Writer) bool {
	file, ok := stream.(*os.File)
	if !ok {
		return false
	}
	named, errNamed := os.Stat(path)
	open, errOpen := file.Stat()
	return errNamed == nil && errOpen == nil && os.SameFile(named, open)
}

func (sh *shell) backupToFile(ctx context.Context, node *client, path string) (backupfile.Summary, error) {
	ctx, stop := signal.NotifyContext(ctx, os.Interrupt, syscall.SIGTERM) // to remove the temporary file
	defer stop()
	file, err := createOutput(path)
	if err != nil {
		return backupfile.Summary{}, err
	}
	defer file.Discard()
	summary, err := sh.download(ctx, node, file)
	if err != nil {
		return summary, err
	}
	return summary, file.Commit()
}

// download copies a backup to out, and verifies it on the way.
func (sh *shell) download(ctx context.Context, node *client, out io.Writer) (backupfile.Summary, error) {
	request, err := node.request(ctx, http.MethodGet, "/v1/backup", nil)
	if err != nil {
		return backupfile.Summary{}, err
	}
	// A node of release 0.7 leaves out the receipts if the request has Go's default User-Agent.
	request.Header.Set("User-Agent", "murmurate")
	body, err := node.transfer(request, "application/octet-stream")
	if err != nil {
		return backupfile.Summary{}, err
	}
	defer func() { _ = body.Close() }()
	bar := sh.newProgressBar()
	defer bar.clear()
	_, summary, err := backupfile.Read(io.TeeReader(body, out), func(counts []limiter.WindowCount) {
		bar.set(int64(counts[0].ID.Subject.Point()>>32), 1<<32) // counts come roughly in this order
	})
	if failed, ok := errors.AsType[*backupfile.IncompleteError](err); ok {
		return summary, fmt.Errorf("cannot make a complete backup: %q", failed.Reason)
	}
	if errors.Is(err, backupfile.ErrInvalid) {
		return summary, fmt.Errorf("the download from %s failed: %w", request.URL.Host, err)
	}
	return summary, err
}

// backupMade is what backup prints.
type backupMade struct {
	File string `json:"file"`
	backupfile.Summary
}

func (b backupMade) text(w *strings.Builder) {
	file := b.File
	if file == standardStream {
		file = "standard output"
	}
	fmt.Fprintf(w, "saved to %s (%d bytes)\n", file, b.Bytes)
	table(w, [][]string{
		{"nodes", fmt.Sprint(b.Nodes)},
		{"quotas", fmt.Sprint(b.Quotas)},
		{"overrides", fmt.Sprint(b.Overrides)},
		{"policy resets", fmt.Sprint(b.PolicyResets)},
		{"open receipts", fmt.Sprint(b.Receipts)},
	})
}
