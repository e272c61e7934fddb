package main

import (
	"context"
	"crypto/rand"
	"fmt"
	"net/http"
	"os"
	"os/signal"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/murmurate/murmurate/internal/cli/load"
	"github.com/murmurate/murmurate/policy"
)

// maxConnections bounds --connections.
const maxConnections = 10_000

// bench is one run of the command.
type bench struct {
	node       client
	policy     string
	rate, keys int64
	load       load.Options
}

func newBench(sh *shell) *cobra.Command {
	var b bench
	cmd := &cobra.Command{
		Use:   "bench",
		Short: "Put load on running nodes, and say how fast they answer",
		Long: `Bench sends checks at a steady rate, and prints how many were answered, from where,
and how long they took. A check that has to wait for a free connection counts from
when it was due. --server may name several nodes, with commas; they are asked in turn.

The checks are real: they are counted under the policy, and show in the metrics. Their
keys are made up for each run (bench-RANDOM-N), so nobody's limit is spent.
Ctrl-C ends it early, with the figures so far. The exit code is 1 if any check
got no decision.`,
		Example: `  murmurate bench
  murmurate bench --rate 0 --duration 30s
  murmurate bench --policy api --keys 1 --server http://10.0.0.1:7380,http://10.0.0.2:7380`,
		Args: arguments(),
		RunE: action(func(cmd *cobra.Command, _ []string) error {
			if err := b.validate(); err != nil {
				return err
			}
			ctx, stop := signal.NotifyContext(cmd.Context(), os.Interrupt, syscall.SIGTERM)
			defer stop()
			return b.run(ctx, sh)
		}),
	}
	b.node.flags(sh, cmd)
	cmd.Flags().StringVar(&b.policy, "policy", policy.DefaultName, "`NAME` of the policy that applies")
	cmd.Flags().Int64Var(&b.rate, "rate", 1000, "`N` checks a second; 0: as many as are answered")
	cmd.Flags().Int64Var(&b.keys, "keys", 1000, "`N` keys, asked for in turn")
	cmd.Flags().IntVar(&b.load.Callers, "connections", 32, "`N` checks under way at most")
	cmd.Flags().DurationVar(&b.load.Duration, "duration", 10*time.Second, "`TIME` for which checks are sent")
	return cmd
}

func (b *bench) validate() error {
	switch {
	case b.rate < 0:
		return usagef("--rate must be checks a second, or 0 for as many as are answered, got %d", b.rate)
	case b.keys < 1:
		return usagef("--keys must be at least 1, got %d", b.keys)
	case b.load.Callers < 1 || b.load.Callers > maxConnections:
		return usagef("--connections must be 1 to %d, got %d", maxConnections, b.load.Callers)
	case b.load.Duration <= 0:
		return usagef("--duration must be more than 0, such as 10s, got %v", b.load.Duration)
	}
	return nil
}

func (b *bench) run(ctx context.Context, sh *shell) error {
	if err := b.node.readToken(); err != nil {
		return err
	}
	prefix := "bench-" + rand.Text()[:8] + "-"
	var nodes []client
	for server := range strings.SplitSeq(b.node.server, ",") {
		node := client{server: strings.TrimSpace(server), tokenFile: b.node.tokenFile, token: b.node.token}
		var err error
		if node.shared, err = node.open(); err != nil {
			return err
		}
		defer func() { _ = node.shared.Close(ctx) }() // nothing is in flight
		// What would fail every check is said once, and at once.
		if _, err := node.do(ctx, http.MethodPost, "/v1/check", question{Policy: b.policy, Key: prefix, Peek: true}); err != nil {
			return err
		}
		nodes = append(nodes, node)
	}
	report := &benchReport{Sources: make(map[string]int64)}
	b.load.Rate = float64(b.rate)
	done := sh.progress(b.load.Duration)
	result := load.Run(ctx, b.load, func(_ int, n int64) error {
		key, round := n%b.keys, n/b.keys // each key comes to every node
		q := question{Policy: b.policy, Key: prefix + strconv.FormatInt(key, 10)}
		a, err := nodes[(key+round)%int64(len(nodes))].do(context.WithoutCancel(ctx), http.MethodPost, "/v1/check", q)
		if err != nil {
			return err
		}
		return report.count(a)
	})
	done()
	report.conclude(result, b.rate)
	if err := sh.print(report); err != nil || result.Failed == 0 {
		return err
	}
	return fmt.Errorf("%d checks got no decision, the first: %s", result.Failed, result.Err.Error())
}
