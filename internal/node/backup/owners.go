package backup

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/murmurate/murmurate/internal/base/sched"
	"github.com/murmurate/murmurate/ring"
)

const (
	// patience is how long one step is retried. It covers a failover or a handoff.
	patience = 10 * time.Second
	// retryPause is the time between attempts.
	retryPause = 100 * time.Millisecond
)

// owners has the name of each partition's owner.
type owners [ring.Partitions]string

// coordinator runs one backup or restore. It is not safe for concurrent use.
type coordinator struct {
	*Service
	owners *owners // nil: they must be found first
}

var errTableFull = errors.New("its counter table is full: raise limiter.max_keys")

// retry runs step with the current owners until it succeeds, or fails for longer than patience.
func (c *coordinator) retry(ctx context.Context, step func() error) error {
	for giveUp := time.Now().Add(patience); ; {
		err := ctx.Err()
		if err == nil && c.owners == nil {
			c.owners, err = c.findOwners(ctx)
		}
		if err == nil {
			if err = step(); err == nil {
				return nil
			}
		}
		c.owners = nil
		switch {
		case ctx.Err() != nil:
			return ctx.Err()
		case c.permanent(err), time.Now().After(giveUp):
			return err
		}
		if err := sched.Wait(ctx, retryPause); err != nil {
			return err
		}
	}
}

// findOwners fails unless exactly one node vouches for each partition.
func (c *coordinator) findOwners(ctx context.Context) (*owners, error) {
	view := c.node.View()
	requests := map[string]*request{c.node.Name: {Op: opPartitions}}
	for name, peer := range view.Sessions {
		if peer.Reachable() {
			requests[name] = &request{Op: opPartitions}
		}
	}
	responses, err := c.askAll(ctx, requests)
	if c.permanent(err) {
		return nil, err
	}
	found := new(owners)
	missing := ring.Partitions
	var reasons []string
	if err != nil {
		reasons = append(reasons, err.Error())
	}
	for _, name := range view.Ring.Members() {
		if requests[name] == nil {
			reasons = append(reasons, "node "+name+" is unreachable")
		}
	}
	for _, name := range slices.Sorted(maps.Keys(responses)) {
		r := responses[name]
		if r.Trouble != "" {
			reasons = append(reasons, "node "+name+": "+r.Trouble)
		}
		for _, p := range r.Partitions {
			switch {
			case p < 0 || p >= len(found):
				return nil, errMalformed
			case found[p] != "": // a handoff between the two answers, or two clusters that have just met
				return nil, fmt.Errorf("partitions are moving between the nodes %s and %s", found[p], name)
			}
			found[p] = name
			missing--
		}
	}
	if missing == 0 {
		return found, nil
	}
	if len(reasons) == 0 {
		reasons = []string{"they are changing owner"}
	}
	return nil, fmt.Errorf("the counts of %d%% of the keys are not available: %s", (100*missing+ring.Partitions-1)/ring.Partitions, strings.Join(reasons, "; "))
}

// names lists the nodes that own a partition.
func (o *owners) names() []string {
	names := slices.Clone(o[:])
	slices.Sort(names)
	return slices.Compact(names)
}

// ask sends a request to a node, which may be this one. There can be a response beside an error.
func (c *coordinator) ask(ctx context.Context, name string, q *request) (r *response, err error) {
	if !c.enter() {
		return nil, c.node.ErrClosed
	}
	if name == c.node.Name {
		r = c.serve(q)
	}
	c.running.Done()
	if r == nil {
		r, err = c.exchange(ctx, name, q)
	}
	switch {
	case err != nil:
		r = nil
	case r.Full:
		err = errTableFull
	case r.Error != "":
		err = errors.New(r.Error)
	default:
		return r, nil
	}
	return r, fmt.Errorf("node %s: %w", name, err)
}

// askAll sends each node its request at the same time. It returns the responses that
// arrived, and the first error by name, preferring one that rules out a retry.
func (c *coordinator) askAll(ctx context.Context, requests map[string]*request) (map[string]*response, error) {
	names := slices.Sorted(maps.Keys(requests))
	results := make([]*response, len(names))
	errs := make([]error, len(names))
	var all sync.WaitGroup
	for i, name := range names {
		all.Go(func() { results[i], errs[i] = c.ask(ctx, name, requests[name]) })
	}
	all.Wait()
	responses := make(map[string]*response, len(names))
	var first error
	for i, name := range names {
		if results[i] != nil {
			responses[name] = results[i]
		}
		if first == nil || (c.permanent(errs[i]) && !c.permanent(first)) {
			first = errs[i]
		}
	}
	return responses, first
}

// permanent reports whether an error will not go away by itself.
func (c *coordinator) permanent(err error) bool {
	return errors.Is(err, c.node.ErrClosed) || errors.Is(err, errTableFull)
}

// pullOverrides gives this node the overrides of every owner. They spread by themselves,
// but the latest may not have arrived yet.
func (c *coordinator) pullOverrides(ctx context.Context) error {
	return c.retry(ctx, func() error {
		for _, name := range c.owners.names() {
			for after, more := uint64(0), name != c.node.Name; more; {
				r, err := c.ask(ctx, name, &request{Op: opReadOverrides, After: after})
				if err == nil {
					err = c.mergeOverrides(r.Data)
				}
				if err != nil {
					return err
				}
				after = r.UpTo
				more = r.UpTo < r.Head
			}
		}
		return nil
	})
}

// pushOverrides returns once every owner has this node's overrides in force and on its disk.
func (c *coordinator) pushOverrides(ctx context.Context) error {
	return c.retry(ctx, func() error {
		head := c.node.Overrides.Head()
		for after, more := uint64(0), true; more; more = after < head {
			q := &request{Op: opStoreOverrides}
			q.Data, after = c.node.Overrides.Since(nil, after, overridesPageBytes)
			requests := make(map[string]*request)
			for _, name := range c.owners.names() {
				requests[name] = q
			}
			requests[c.node.Name] = &request{Op: opStoreOverrides}
			if _, err := c.askAll(ctx, requests); err != nil {
				return err
			}
		}
		return nil
	})
}
