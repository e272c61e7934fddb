package keyspace

import (
	"slices"
	"time"
)

// Step brings p to an outcome without blocking, given the current value of each key. The table calls
// it with its lock held, and stores p.Values if p.Status is then Done. After Busy, see [Program.RunUnlocked].
func (p *Program) Step(now int64, load func(key uint64) Value) {
	ranUnlocked := p.Status == computed
	wrote := ranUnlocked && !slices.Equal(p.Values, p.Loaded)

	// After a run without the lock, Loaded still has the values from which that run began.
	keysChanged := false
	p.Loaded = slices.Grow(p.Loaded[:0], len(p.Keys))[:len(p.Keys)]
	for i, key := range p.Keys {
		v := load(key)
		keysChanged = keysChanged || v != p.Loaded[i]
		p.Loaded[i] = v
	}
	p.Now = now

	switch {
	case p.Runner == nil:
		p.Status = NoRunner
	case ranUnlocked && !wrote:
		// The run has only read, and its reply was true when it began. Its values may be out of
		// date, so the table must not store them over another call's writes.
		p.Status = Done
		p.Values = append(p.Values[:0], p.Loaded...)
	case wrote && !keysChanged:
		// No other call has written meanwhile, so the run counts as one atomic step.
		p.Status = Done
	default:
		// The program has no finished run, or another call has changed the values that it read.
		finished := p.run(0)
		if finished {
			p.Status = Done
		} else {
			p.Status = Busy
		}
	}
}

// RunUnlocked runs a Busy program without the table's lock, and reports whether it has finished in
// time. The caller must then submit p to the table again, which stores the run unless the keys have changed.
func (p *Program) RunUnlocked(within time.Duration) (finished bool) {
	finished = p.run(within)
	if finished {
		p.Status = computed
	}
	return finished
}

// run discards the effects of any earlier run, and runs p from its loaded values.
func (p *Program) run(within time.Duration) (finished bool) {
	p.Values = append(p.Values[:0], p.Loaded...)
	p.Reply = p.Reply[:0]
	return p.Runner.Run(p, within)
}

// ReleaseTrees drops the references to large collections once p has its outcome. Connections reuse
// their programs, so each idle one would otherwise keep an old version in memory.
func (p *Program) ReleaseTrees() {
	for i := range p.Values {
		p.Values[i].Tree = nil
	}
	for i := range p.Loaded {
		p.Loaded[i].Tree = nil
	}
}
