package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/murmurate/murmurate/internal/activity/topkeys"
)

func newTop(sh *shell) *cobra.Command {
	var (
		node client
		q    topkeys.Query
	)
	cmd := &cobra.Command{
		Use:   "top",
		Short: "List the most denied and the busiest keys of the cluster",
		Long: `Top lists the keys that were denied most, with the limit that denied them and since
when, and then the keys with the most checks. It covers the whole cluster.

Keys appear as fingerprints, which peek, reset and override accept in place of a key.
To see the keys too, set top.reveal_keys on the nodes. A range such as 950-962 means
that the true count lies within it. Members that could not be counted are named on
standard error.

A one-line limit appears as inline:NAME, which those commands accept as --policy.

Keys of the Redis and Envoy listeners appear under redis:counter, redis:script,
redis:throttle and envoy:DOMAIN. They belong to no policy, so peek, reset and override
do not apply.

This command needs a token with the role read, support or admin (--token-file), unless
the node listens on loopback and has no tokens.`,
		Example: `  murmurate top
  murmurate top --policy login --window 1h --limit 5
  murmurate top -o json`,
		Args: arguments(),
		RunE: action(func(cmd *cobra.Command, _ []string) error {
			switch {
			case q.Limit < 1 || q.Limit > topkeys.MaxLimit:
				return usagef("--limit must be 1 to %d, got %d", topkeys.MaxLimit, q.Limit)
			case q.Window < topkeys.MinWindow || q.Window > topkeys.MaxWindow:
				return usagef("--window must be 1m to 1h, got %v", q.Window)
			}
			report, err := node.top(cmd.Context(), q)
			if err != nil {
				return err
			}
			for _, m := range report.Missing {
				if _, err := fmt.Fprintf(sh.stderr, "warning: checks that %s received are not counted: %s\n", printable(m.Node), whyMissing(m.Reason)); err != nil {
					return err
				}
			}
			return sh.print(report)
		}),
	}
	node.flags(sh, cmd)
	cmd.Flags().StringVar(&q.Policy, "policy", "", "list only the keys of the policy `NAME`, or of a label such as inline:NAME or envoy:DOMAIN")
	cmd.Flags().IntVarP(&q.Limit, "limit", "n", topkeys.DefaultLimit, "list up to `N` keys in each table, at most 100")
	cmd.Flags().DurationVar(&q.Window, "window", topkeys.DefaultWindow, "look back over this length of `TIME`, from 1m to 1h")
	return cmd
}

func whyMissing(reason topkeys.Reason) string {
	switch reason {
	case topkeys.Unreachable:
		return "it is down or slow"
	case topkeys.Unsupported:
		return "it is still starting, or is embedded without package server"
	case topkeys.Disabled:
		return "it has top.enabled: false"
	}
	return printable(string(reason))
}

// topReport is the response of GET /v1/top.
type topReport struct {
	topkeys.Report
	now time.Time
	raw json.RawMessage // as the node sent it
}

func (c *client) top(ctx context.Context, q topkeys.Query) (topReport, error) {
	query := url.Values{"limit": {strconv.Itoa(q.Limit)}, "window": {q.Window.String()}}
	if q.Policy != "" {
		query.Set("policy", q.Policy)
	}
	a, err := c.get(ctx, "/v1/top?"+query.Encode())
	if p, ok := errors.AsType[*problem](err); ok && p.lacksPath() && p.wrongAddress == "" {
		return topReport{}, errors.New("this node does not serve /v1/top, because it is embedded without package server: name another with --server")
	}
	if err != nil {
		return topReport{}, err
	}
	report := topReport{now: time.Now(), raw: a.body}
	if err := json.Unmarshal(a.body, &report.Report); err != nil || report.Busiest.Keys == nil {
		return topReport{}, errors.Join(errors.New("the response is not a list of top keys"), err)
	}
	return report, nil
}

// MarshalJSON passes on what the node sent, including fields that are unknown here.
func (r topReport) MarshalJSON() ([]byte, error) { return r.raw, nil } //nolint:unparam // as json.Marshaler has it

func (r topReport) text(w *strings.Builder) {
	fmt.Fprintf(w, "Last %s, on %d of %d nodes. Checks in all policies: %d, denials: %d.\n",
		shortAge(time.Duration(r.WindowMillis)*time.Millisecond), r.Nodes, r.Nodes+len(r.Missing), r.Busiest.Total, r.Denied.Total)
	r.section(w, "Most denied", &r.Denied, []string{"DENIALS", "DENIED BY", "FIRST", "LAST"}, func(k *topkeys.Key) []string {
		return []string{countRange(k), deniedBy(k), r.ago(k.FirstDenied), r.ago(k.LastDenied)}
	})
	r.section(w, "Busiest", &r.Busiest, []string{"CHECKS"}, func(k *topkeys.Key) []string { return []string{countRange(k)} })
}

// section writes one list. The key is the last column, so that no key can shift or imitate
// the others.
func (r topReport) section(w *strings.Builder, title string, l *topkeys.List, header []string, cells func(*topkeys.Key) []string) {
	if len(l.Keys) == 0 {
		if l.MaxUnlisted == 0 {
			fmt.Fprintf(w, "\n%s: none\n", title)
		} else {
			fmt.Fprintf(w, "\n%s: no key has more than %d\n", title, l.MaxUnlisted)
		}
		return
	}
	rows := [][]string{append([]string{"POLICY", "FINGERPRINT"}, header...)}
	if r.RevealKeys {
		rows[0] = append(rows[0], "KEY")
	}
	for i := range l.Keys {
		k := &l.Keys[i]
		row := append([]string{topPolicy(k), printable(k.Fingerprint)}, cells(k)...)
		if r.RevealKeys {
			row = append(row, revealedKey(k))
		}
		rows = append(rows, row)
	}
	fmt.Fprintf(w, "\n%s:\n", title)
	table(w, rows)
	if l.MaxUnlisted > l.Keys[len(l.Keys)-1].Count {
		fmt.Fprintf(w, "A key that is not listed may have up to %d.\n", l.MaxUnlisted)
	}
}

func topPolicy(k *topkeys.Key) string {
	if k.InlineName != "" {
		return printable(k.Policy + ":" + k.InlineName)
	}
	return printable(k.Policy)
}

// revealedKey quotes the key, which escapes control characters and those that reorder text.
func revealedKey(k *topkeys.Key) string {
	switch {
	case k.Key == "":
		return "-"
	case k.KeyTruncated:
		return strconv.Quote(k.Key) + "..."
	}
	return strconv.Quote(k.Key)
}

func countRange(k *topkeys.Key) string {
	if k.Error == 0 {
		return strconv.FormatUint(k.Count, 10)
	}
	return fmt.Sprintf("%d-%d", k.Count, k.Count+k.Error)
}

func deniedBy(k *topkeys.Key) string {
	by := printable(k.Limit)
	if k.Blocked {
		by = "(blocked)"
	}
	if k.Shadow {
		by += " (shadow)"
	}
	return by
}

func (r topReport) ago(t time.Time) string { return shortAge(max(r.now.Sub(t), 0)) + " ago" }

// shortAge formats d in whole seconds, without the zeros at the end of 5m0s or 1h0m0s.
func shortAge(d time.Duration) string {
	d = d.Truncate(time.Second)
	text := d.String()
	if d > 0 && d%time.Minute == 0 {
		text = strings.TrimSuffix(text, "0s")
	}
	if d > 0 && d%time.Hour == 0 {
		text = strings.TrimSuffix(text, "0m")
	}
	return text
}
