package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"time"

	"github.com/murmurate/murmurate/internal/base/sched"
	"github.com/murmurate/murmurate/internal/node/overrideindex"
	"github.com/murmurate/murmurate/internal/store/backupfile"
	"github.com/murmurate/murmurate/ring"
)

// scanPartitions is how many partitions are read in one step: 1/128 of the counts.
const scanPartitions = 32

var errResetMeanwhile = errors.New("a policy was reset meanwhile: try again")

// Backup writes a backup to out. After an error, out has nothing or a file that readers refuse.
func (s *Service) Backup(ctx context.Context, out io.Writer) (backupfile.Summary, error) {
	summary, err := (&coordinator{Service: s}).backup(ctx, out)
	if err != nil {
		return backupfile.Summary{}, fmt.Errorf("cannot make a complete backup: %w", err)
	}
	return summary, nil
}

func (c *coordinator) backup(ctx context.Context, out io.Writer) (backupfile.Summary, error) {
	if err := c.pullOverrides(ctx); err != nil {
		return backupfile.Summary{}, err
	}

	// A receipt has its time in milliseconds. Each check so far must be earlier than the backup by that measure.
	if err := sched.Wait(ctx, time.Millisecond); err != nil {
		return backupfile.Summary{}, err
	}
	resets := c.node.Index.Resets()
	file := backupfile.NewWriter(out, c.manifest(resets))

	// The file names only the latest reset, so it must not have the counts that an earlier one has cleared.
	generations := c.node.Index.Generations()
	isCleared := func(e backupfile.Entry) bool {
		scope := toLedger(e).Scope()
		return e.IsCount() && generations[scope.Policy].Cleared(scope, e.End)
	}
	err := c.scan(ctx, func(entries []backupfile.Entry) error {
		return file.WriteEntries(slices.DeleteFunc(entries, isCleared))
	})
	if err == nil && !maps.Equal(resets, c.node.Index.Resets()) {
		err = errResetMeanwhile // the file would bring back the counts from before the reset
	}
	if err != nil {
		file.Abort(err)
		return backupfile.Summary{}, err
	}
	return file.Finish()
}

func (c *coordinator) manifest(resets map[string]overrideindex.Reset) *backupfile.Manifest {
	n := &c.node
	now := n.Clock.Now().Wall
	m := &backupfile.Manifest{
		Header: backupfile.Header{
			Created: time.Unix(0, now).UTC(), Release: n.Release, Nodes: len(c.owners.names()), Identity: n.Identity.Check(),
		},
		Policies: describePolicies(n.Policies(), c.quotaLimits(), resets),
	}
	entries := n.Index.All()
	slices.SortFunc(entries, func(a, b *overrideindex.Entry) int {
		if a.Record.Over(&b.Record) {
			return 1
		}
		if b.Record.Over(&a.Record) {
			return -1
		}
		return 0
	})
	for _, e := range entries {
		o := backupfile.Override{Subject: e.Record.Subject, Value: e.Record.Value}
		if left := e.Record.Left(); left > 0 {
			o.Expires = now + int64(left)
		}
		m.Overrides = append(m.Overrides, o)
	}
	return m
}

// scan passes all entries of the cluster to visit, roughly in the order of their partitions.
func (c *coordinator) scan(ctx context.Context, visit func([]backupfile.Entry) error) error {
	var due []int
	for next := 0; next < ring.Partitions || len(due) > 0; {
		for ; next < ring.Partitions && len(due) < scanPartitions; next++ {
			due = append(due, next)
		}
		var entries []backupfile.Entry
		var unread []int
		err := c.retry(ctx, func() (err error) {
			entries, unread, err = c.read(ctx, due)
			return err
		})
		if err != nil {
			return err
		}
		if err := visit(entries); err != nil {
			return err
		}
		due = unread
	}
	return nil
}

// read asks the owners of partitions for their entries. unread lists those that did not fit the responses.
func (c *coordinator) read(ctx context.Context, partitions []int) (entries []backupfile.Entry, unread []int, err error) {
	requests := make(map[string]*request)
	for _, p := range partitions {
		name := c.owners[p]
		if requests[name] == nil {
			requests[name] = &request{Op: opReadCounts}
		}
		requests[name].Partitions = append(requests[name].Partitions, p)
	}
	responses, err := c.askAll(ctx, requests)
	if err != nil {
		return nil, nil, err
	}
	for name, r := range responses {
		asked := requests[name].Partitions
		done := len(asked) - len(r.Partitions)
		var ok bool
		entries, ok = backupfile.DecodeEntries(entries, r.Data)
		if !ok || done <= 0 {
			return nil, nil, errMalformed
		}
		unread = append(unread, asked[done:]...)
	}
	return entries, unread, nil
}
