package envoy

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/murmurate/murmurate/internal/node/decide"
	"github.com/murmurate/murmurate/internal/overload"
	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/limiter/keyspace"
)

// replyShare is the part of the caller's time, a quarter, that is kept for counting locally and
// for the answer's way back. The queue may take half of the rest, which is three eighths of the
// filter's timeout.
const replyShare = 4

var errFull = status.Error(codes.Unknown, "cannot count: there is no room for a new counter; raise limiter.max_keys, or add nodes")

// count charges the descriptors and stores the results in them.
func (c *call) count(ctx context.Context) error {
	if deadline, limited := ctx.Deadline(); limited {
		c.pass.Deadline = deadline.Add(-time.Until(deadline) / replyShare)
		// Envoy's deadline is often missed by a little, and by default it admits a request after an error.
		ctx = overload.WithPriority(ctx, overload.Available)
	}
	defer c.pass.Release()
	if err := c.awaitTurn(ctx); err != nil {
		return status.FromContextError(err).Err()
	}

	var err error
	counters := c.has(byCounter)
	limits := c.has(byLimiter)
	switch {
	case counters && limits: // at once, so that a silent owner in one does not take the other's time
		done := make(chan error, 1)
		go func() { done <- c.takeLimits(ctx) }()
		err = c.addToCounters(ctx)
		err = cmp.Or(<-done, err)
	case counters:
		err = c.addToCounters(ctx)
	case limits:
		err = c.takeLimits(ctx)
	}
	switch {
	case err == nil:
		return nil
	case ctx.Err() != nil:
		return status.FromContextError(ctx.Err()).Err()
	case c.overLimit(): // by default Envoy admits a request after an error
		return nil
	case errors.Is(err, limiter.ErrFull):
		return errFull
	}
	return status.Error(codes.Unknown, "cannot count: "+err.Error())
}

func (c *call) has(t treatment) bool {
	return slices.ContainsFunc(c.descriptors, func(d descriptor) bool { return d.treatment == t })
}

// addToCounters counts as upstream does: it adds first and compares afterwards.
func (c *call) addToCounters(ctx context.Context) error {
	for i := range c.descriptors {
		if d := &c.descriptors[i]; d.treatment == byCounter {
			c.commands = append(c.commands, decide.Command{Key: d.key, Group: d.group, CounterOp: d.op()})
		}
	}
	c.engine.Count(ctx, limiter.OriginEnvoy, &c.pass, c.commands)

	var err error
	commands := c.commands
	for i := range c.descriptors {
		d := &c.descriptors[i]
		if d.treatment != byCounter {
			continue
		}
		command := &commands[0]
		commands = commands[1:]
		if command.Err != nil {
			err = cmp.Or(err, command.Err)
			d.setResult(false, 0, d.window.rest(c.engine.Now()), limiter.SourceFailOpen)
			continue
		}
		rest := time.Duration(command.Result.TTL) * time.Millisecond
		if command.Result.TTL < 0 { // there is no counter to tell
			rest = d.window.rest(c.engine.Now())
		}
		used := max(command.Result.Value, 0)
		d.setResult(used > int64(d.amount), int64(d.amount)-used, rest, command.Source)
	}
	return err
}

// op returns the operation on d's plain counter.
func (d *descriptor) op() keyspace.CounterOp {
	if d.cost == 0 {
		return keyspace.CounterOp{Kind: keyspace.OpGet}
	}
	op := keyspace.CounterOp{
		Kind: keyspace.OpAdd, Flags: keyspace.Bounded | keyspace.Saturate | keyspace.IfNoExpiry,
		Value: d.cost, Max: math.MaxInt64, Expiry: d.window.expiry(), DenyFrom: int64(d.amount) + 1,
	}
	if d.refund {
		op.Value = -d.cost
	}
	return op
}

// setResult stores what counting found. A refund is never over its limit.
func (d *descriptor) setResult(over bool, remaining int64, reset time.Duration, source limiter.Source) {
	if over {
		remaining = 0
	}
	d.over = over && !d.refund
	d.reset = wholeSeconds(reset)
	d.source = source
	d.remaining = uint32(min(max(remaining, 0), math.MaxUint32))
}
