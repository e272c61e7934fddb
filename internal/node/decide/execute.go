package decide

import (
	"context"
	"slices"

	"github.com/murmurate/murmurate/limiter"
	"github.com/murmurate/murmurate/limiter/keyspace"
)

// Execution is a program, with the place for its outcome.
type Execution struct {
	// Tag is the limiter.Subject.Lo of the program's keys.
	Tag     uint64
	Program keyspace.Program

	// Source is SourceOwner, SourceStandby, or SourceShare if the program ran on a local copy.
	Source limiter.Source
	// Err is like [Command.Err].
	Err error
}

// Runner returns what runs programs on this node, or nil if the Redis listener is not linked.
func (e *Engine) Runner() keyspace.Runner { return e.options.Runner }

// Execute runs programs at their keys' owners, in any order. It waits as [Engine.Count] does. If an
// owner is unreachable, the program runs on this node's copy of the values.
func (e *Engine) Execute(ctx context.Context, p *Pass, all []Execution) {
	r := roundPool.Get().(*round)
	defer roundPool.Put(r)
	for chunk := range slices.Chunk(all, chunkSize) {
		r.results = slices.Grow(r.results[:0], len(chunk))[:len(chunk)]
		jobs := r.jobs[:len(chunk)]
		for i := range chunk {
			x := &chunk[i]
			j := &jobs[i]
			x.Program.Runner = e.options.Runner
			r.calls[i] = limiter.NewExecute(x.Tag, &x.Program)
			j.Call = &r.calls[i]
			j.Results = r.results[i : i+1]
			j.Err = ErrClosed
		}
		e.sendRound(ctx, p.Deadline, jobs)
		for i := range chunk {
			x := &chunk[i]
			j := &jobs[i]
			x.Err = j.Err
			if x.Err != nil {
				x.Err = e.countLocally(ctx, p, j)
			}
			x.Source = j.Results[0].Source
			j.Call.Program = nil
		}
	}
}

// ExecuteOnCopy runs a program on this node's copy of the values, without asking their owner.
func (e *Engine) ExecuteOnCopy(x *Execution) {
	x.Program.Runner = e.options.Runner
	x.Source = limiter.SourceShare
	x.Err = e.options.Share.Do(new(limiter.NewExecute(x.Tag, &x.Program)), make([]limiter.Result, 1), false)
}
