package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/murmurate/murmurate/internal/store/backupfile"
)

func newRestore(sh *shell) *cobra.Command {
	var node client
	cmd := &cobra.Command{
		Use:   "restore FILE",
		Short: "Merge a backup into the cluster",
		Long: `Restore merges a file that "murmurate backup" wrote into a running cluster of any
size. You can send it to any node. If FILE is -, it is read from standard input.
It needs an admin token, unless the node listens on loopback and has no tokens.

If the cluster began after the backup was made, the backup's usage is added to
what it has counted, once. Otherwise each quota gets the higher of the two counts.
An override is added unless its key already has one. Expired overrides, and periods
that are no longer kept, are skipped. So a restore never lowers usage, and can be
repeated, also with another backup.
It does bring back what was reset or removed after the backup.

A file that is truncated or damaged, or from a cluster with another identity key,
is refused and changes nothing.`,
		Example: `  murmurate restore quotas.backup
  gunzip <quotas.backup.gz | murmurate restore - --server http://10.0.0.7:7380 --token-file admin.token`,
		Args: arguments("FILE"),
		RunE: action(func(cmd *cobra.Command, args []string) error {
			name := "standard input"
			in := cmd.InOrStdin()
			if args[0] != standardStream {
				file, err := os.Open(args[0])
				if err != nil {
					return err
				}
				defer func() { _ = file.Close() }()
				name = args[0]
				in = file
			}
			if onTerminal(in) {
				return usagef("a backup is binary: give a FILE, or redirect standard input")
			}
			report, err := sh.upload(cmd.Context(), &node, name, in)
			if err != nil {
				return err
			}
			return sh.print(restored{report})
		}),
	}
	node.flags(sh, cmd)
	return cmd
}

// upload has the node restore the backup that in reads. The node verifies it too, but it
// may close the connection at the first damage, and its answer can be lost then.
func (sh *shell) upload(ctx context.Context, node *client, name string, in io.Reader) (*backupfile.RestoreReport, error) {
	request, err := node.request(ctx, http.MethodPost, "/v1/restore", nil)
	if err != nil {
		return nil, err
	}
	file := verifyWhileReading(in)
	defer func() { _ = file.Close() }()
	request.Body = file
	request.GetBody = nil
	request.ContentLength = -1
	request.Header.Set("Content-Type", "application/octet-stream")
	request.Header.Set("Expect", "100-continue") // a refused token is then answered before the upload
	body, err := node.transfer(request, "application/x-ndjson")
	if invalid := file.failure(); err != nil && invalid != nil {
		return nil, fmt.Errorf("%s: %w; nothing was restored", name, invalid)
	}
	if err != nil {
		return nil, err
	}
	defer func() { _ = body.Close() }()
	return sh.followRestore(body)
}

// followRestore reads the lines of a node that restores, up to its report.
func (sh *shell) followRestore(body io.Reader) (*backupfile.RestoreReport, error) {
	bar := sh.newProgressBar()
	defer bar.clear()
	for lines := json.NewDecoder(body); ; {
		var line struct {
			Progress struct{ Done, Total int64 }
			Report   *backupfile.RestoreReport
			Problem  *struct{ Detail string }
		}
		switch err := lines.Decode(&line); {
		case err != nil:
			return nil, fmt.Errorf("the restore was interrupted, and can be repeated: %w", err)
		case line.Problem != nil:
			return nil, errors.New(line.Problem.Detail)
		case line.Report != nil:
			return line.Report, nil
		}
		bar.set(line.Progress.Done, line.Progress.Total)
	}
}

// verifiedFile reads a backup, and fails instead of ending if that is invalid.
type verifiedFile struct {
	*io.PipeReader
	failed chan error // has room for the reason
}

func verifyWhileReading(in io.Reader) *verifiedFile {
	r, w := io.Pipe()
	f := &verifiedFile{r, make(chan error, 1)}
	go func() {
		_, _, err := backupfile.Read(io.TeeReader(in, w), nil)
		if err != nil && !errors.Is(err, io.ErrClosedPipe) {
			f.failed <- err
		}
		w.CloseWithError(err)
	}()
	return f
}

// failure returns why the file is invalid or cannot be read, if that is known by now.
func (f *verifiedFile) failure() error {
	select {
	case err := <-f.failed:
		return err
	default:
		return nil
	}
}

// restored is what restore prints.
type restored struct{ *backupfile.RestoreReport }

func (r restored) text(w *strings.Builder) {
	fmt.Fprintf(w, "restored the backup of %s\n", r.Created.Format(time.RFC3339))
	row := func(name string, t backupfile.Tally) []string {
		return []string{name, fmt.Sprint(t.Restored), fmt.Sprint(t.Kept), fmt.Sprint(t.Expired)}
	}
	table(w, [][]string{
		{"RECORDS", "RESTORED", "KEPT", "EXPIRED"},
		row("quotas", r.Quotas), row("overrides", r.Overrides), row("policy resets", r.PolicyResets),
		row("open receipts", r.Receipts),
	})
	for _, warning := range r.Warnings {
		fmt.Fprintf(w, "warning: %s\n", warning)
	}
}
