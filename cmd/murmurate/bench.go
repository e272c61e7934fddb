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

// maxBatch is the most checks that a node accepts in one request.
const maxBatch = 1000

// bench is one run of the command.
type bench struct {
	node       client
	policy     string
	rate, keys int64
	batch      int64
	load       load.Options

	prefix string // of the keys
	nodes  []client
	report benchReport
}

func newBench(sh *shell) *cobra.Command {
	var b bench
	cmd := &cobra.Command{
		Use:   "bench",
		Short: "Measure the throughput and latency of running nodes",
		Long: `Bench sends checks at a steady rate, and prints how many were answered, from where,
and how long they took. A check's latency includes any wait for a free connection.
If --server names several nodes, they are asked in turn.

With --batch, each request goes to /v1/check/batch and carries that many checks.
The rate and the totals still count checks, but the latencies are of whole requests.

The checks are real: they are counted under the policy, and show in the metrics. Their
keys are made up for each run (bench-RANDOM-N), so nobody's limit is spent.
Ctrl-C ends it early, with the figures so far. The exit code is 1 if any check
got no decision.`,
		Example: `  murmurate bench
  murmurate bench --rate 0 --duration 30s
  murmurate bench --rate 0 --batch 100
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
	cmd.Flags().Int64Var(&b.rate, "rate", 1000, "send `N` checks a second; 0 sends them as fast as they are answered")
	cmd.Flags().Int64Var(&b.keys, "keys", 1000, "spread the checks over `N` keys")
	cmd.Flags().Int64Var(&b.batch, "batch", 1, "send `N` checks in each request")
	cmd.Flags().IntVar(&b.load.Callers, "connections", 32, "keep at most `N` requests in flight")
	cmd.Flags().DurationVar(&b.load.Duration, "duration", 10*time.Second, "send checks for this length of `TIME`")
	return cmd
}

func (b *bench) validate() error {
	switch {
	case b.rate < 0:
		return usagef("--rate must be checks a second, or 0 for as many as are answered, got %d", b.rate)
	case b.keys < 1:
		return usagef("--keys must be at least 1, got %d", b.keys)
	case b.batch < 1 || b.batch > maxBatch:
		return usagef("--batch must be 1 to %d, got %d", maxBatch, b.batch)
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
	b.prefix = "bench-" + rand.Text()[:8] + "-"
	for server := range strings.SplitSeq(b.node.server, ",") {
		node := client{server: strings.TrimSpace(server), tokenFile: b.node.tokenFile, token: b.node.token}
		var err error
		node.shared, err = node.open()
		if err != nil {
			return err
		}
		defer func() { _ = node.shared.Close(ctx) }() // nothing is in flight
		// What would fail every check is said once, and at once.
		if _, err := node.do(ctx, http.MethodPost, "/v1/check", question{Policy: b.policy, Key: b.prefix, Peek: true}); err != nil {
			return err
		}
		b.nodes = append(b.nodes, node)
	}
	b.report.Sources = make(map[string]int64)
	b.load.Rate = float64(b.rate) / float64(b.batch)
	done := sh.progress(b.load.Duration)
	result := load.Run(ctx, b.load, func(_ int, n int64) error { return b.send(context.WithoutCancel(ctx), n) })
	done()
	b.report.conclude(result, b.rate, b.batch)
	if err := sh.print(&b.report); err != nil || result.Failed == 0 {
		return err
	}
	return fmt.Errorf("%d checks got no decision, the first: %s", b.report.Failed, result.Err.Error())
}

// send makes the n-th request, and counts its decisions.
func (b *bench) send(ctx context.Context, n int64) error {
	first := n * b.batch
	checks := make([]question, b.batch)
	for i := range b.batch {
		checks[i] = question{Policy: b.policy, Key: b.prefix + strconv.FormatInt((first+i)%b.keys, 10)}
	}

	// Each round through the keys begins at the next node, so that each key comes to every node.
	perRound := max(b.keys/b.batch, 1)
	node := &b.nodes[(n%perRound+n/perRound)%int64(len(b.nodes))]

	if b.batch == 1 {
		a, err := node.do(ctx, http.MethodPost, "/v1/check", checks[0])
		if err != nil {
			return err
		}
		return b.report.countOne(a)
	}
	a, err := node.do(ctx, http.MethodPost, "/v1/check/batch", map[string]any{"checks": checks})
	if err != nil {
		return err
	}
	return b.report.countBatch(a, len(checks))
}
