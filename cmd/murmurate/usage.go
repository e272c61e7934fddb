package main

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/murmurate/murmurate/httpapi/wire"
	"github.com/murmurate/murmurate/internal/base/plaintext"
	"github.com/murmurate/murmurate/policy"
)

func newUsage(sh *shell) *cobra.Command {
	var node client
	var endedSince string
	q := policy.UsageQuery{PageSize: policy.MaxUsagePage}
	output := listFormat(formatTable)
	cmd := &cobra.Command{
		Use:   "usage [KEY]",
		Short: "List what each key has used, or the history of KEY",
		Long: `Usage lists what each key has used of a policy's quotas and other durable limits,
in the whole cluster. Periods follow each key's own billing day. Keys are shown
if the policy has store_keys, and otherwise their fingerprints.

To bill, list with --ended-since as CSV or JSON, and bill the id of each final
row once. A row is final once its period has ended and no open receipt or
undelivered usage can change it.

If the list reaches back to periods of a soft or money limit that are no longer
kept, it prints the rows that are left, names the earliest date for which
--ended-since is complete, and exits with code 6.

A page of the list that fails is retried for 30 seconds. After any other exit code
than 0 or 6, discard the output.

It needs a token with the role read, support or admin, unless the node listens on
loopback and has no tokens.`,
		Example: `  murmurate usage --policy plan --ended-since 2026-11-01 -o csv >usage.csv
  murmurate usage --policy plan --period 2026-11 --only-excess
  murmurate usage acme --policy plan`,
		RunE: action(func(cmd *cobra.Command, args []string) (err error) {
			if err := refuseEmpty(cmd, "policy", "period", "name", "ended-since"); err != nil {
				return err
			}
			if endedSince != "" {
				q.EndedSince, err = wire.ParseEndedSince(endedSince)
				if err != nil {
					return usagef("--ended-since: %v", err)
				}
			}
			if len(args) > 1 {
				return usagef("unexpected argument %q", args[1])
			}
			if len(args) == 1 {
				q.Key = plaintext.PastedKey(args[0])
				if err := checkLookup("KEY", q.Key); err != nil {
					return err
				}
			}
			ctx := cmd.Context()
			node.shared, err = node.open()
			if err != nil {
				return err
			}
			defer func() { _ = node.shared.Close(ctx) }() // nothing is in flight
			if q.Policy == "" {
				q.Policy, err = impliedPolicy(ctx, &node)
				if err != nil {
					return err
				}
			}
			return sh.printUsage(ctx, node.usagePage, q, output.encoder(q.Policy))
		}),
	}
	node.flags(sh, cmd)
	flags := cmd.Flags()
	flags.StringVar(&q.Policy, "policy", "", impliedPolicyUsage)
	flags.StringVar(&q.Period, "period", "", "the `PERIOD`: current, previous, all, 2026-11 or 2026-11-15 (default current, or all with KEY)")
	flags.StringVar(&endedSince, "ended-since", "", "list all periods that have ended since `TIME`: 2026-11-15 or 2026-11-15T09:00:00Z")
	flags.StringVar(&q.LimitName, "name", "", "list only the limit with this `NAME`")
	flags.BoolVar(&q.OnlyExcess, "only-excess", false, "list only the rows that are beyond their limit")
	flags.VarP(&output, "output", "o", "how to print results: table, json or csv")
	return cmd
}

// printUsage prints the list that q selects. It holds only one page at a time.
func (sh *shell) printUsage(ctx context.Context, read pageReader, q policy.UsageQuery, encoder usageEncoder) error {
	var bar progressBar
	if !onTerminal(sh.stdout) { // or the bar would be drawn between the rows
		bar = sh.newProgressBar()
	}
	defer bar.clear()
	notify := func(text string) {
		bar.clear()
		sh.note(text)
	}
	var tally usageTally
	var text []byte
	var completeSince time.Time
	for {
		page, err := read.withRetries(ctx, q, notify)
		if err != nil && q.Cursor == "" {
			return err
		}
		if err != nil {
			_, _ = fmt.Fprint(sh.stdout, encoder.fail()) // err matters more
			return fmt.Errorf("the list is incomplete after %s: %w", countRows(tally.rows), err)
		}
		text = encoder.appendRows(text[:0], page.Rows)
		if page.NextCursor == "" {
			completeSince = page.CompleteSince
			text = append(text, encoder.end(completeSince)...)
		}
		if _, err := sh.stdout.Write(text); err != nil {
			return fmt.Errorf("the list is incomplete: %w", err)
		}
		tally.add(page.Rows, q.Period)
		if page.NextCursor == "" {
			break
		}
		bar.set(int64(page.Progress*progressSteps), progressSteps)
		q.Cursor = page.NextCursor
	}
	for _, note := range tally.notes(&q) {
		notify(note)
	}
	if !completeSince.IsZero() {
		date := strings.TrimSuffix(completeSince.Format(time.RFC3339Nano), "T00:00:00Z")
		return fmt.Errorf("%w: the earliest complete list is that of --ended-since %s", errDropped, date)
	}
	return nil
}

// usageTally counts the rows of a list that the user should know about before billing.
type usageTally struct {
	rows       int
	unsettled  int // their period has ended, but they are not final
	running    int // their period has not ended
	withoutKey int
}

func (t *usageTally) add(rows []policy.UsageRow, period string) {
	now := time.Now()
	t.rows += len(rows)
	for i := range rows {
		row := &rows[i]
		if row.Key == "" {
			t.withoutKey++
		}
		switch {
		case row.Final || row.End.IsZero():
		case period == policy.PreviousPeriod || !row.End.After(now): // this machine's clock may be behind
			t.unsettled++
		default:
			t.running++
		}
	}
}

// notes returns what to say on standard error after the list that q selects.
func (t *usageTally) notes(q *policy.UsageQuery) (notes []string) {
	switch {
	case t.rows == 0 && q.OnlyExcess:
		notes = append(notes, "no usage beyond a limit was found for this period")
	case t.rows == 0:
		notes = append(notes, "no usage was found for this period")
	}
	if t.unsettled > 0 {
		notes = append(notes, fmt.Sprintf("not final yet: %s of ended periods, which a receipt or a pending share can still change; list again before you bill", countRows(t.unsettled)))
	}
	// With a late billing day, a past month selects a period that is still running.
	byDate := q.Period != "" && '0' <= q.Period[0] && q.Period[0] <= '9'
	if t.running > 0 && byDate {
		notes = append(notes, fmt.Sprintf("not final yet: %s of periods that have not ended", countRows(t.running)))
	}
	if t.withoutKey > 0 && q.Key == "" {
		notes = append(notes, fmt.Sprintf("the key is not stored for %s; with store_keys: true in policy %s, each key is stored when it is next charged", countRows(t.withoutKey), q.Policy))
	}
	return notes
}

func countRows(n int) string {
	if n == 1 {
		return "1 row"
	}
	return fmt.Sprintf("%d rows", n)
}
