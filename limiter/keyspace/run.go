package keyspace

import (
	"slices"
	"sync"
	"time"
)

// Step brings p to an outcome without blocking, given the current value of each key. The table calls
// it with its lock held, and stores p.Values if p.Status is then Done. After Busy, see [Turns.Finish].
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

// Turns lets slow programs with the same tag run one after another, so that they do not keep
// discarding each other's work. The zero value is ready for use.
type Turns struct {
	mu    sync.Mutex
	byTag map[uint64]*turn
}

type turn struct {
	held  chan struct{} // has an element while a program runs
	users int           // programs that run or wait
}

// Finish runs a Busy program without the table's lock, and leaves it Busy if that takes longer than
// within. step must submit p to the table again. Finish returns the first error of step, after
// which p has changed nothing.
func (t *Turns) Finish(p *Program, tag uint64, within time.Duration, step func() error) error {
	deadline := time.Now().Add(within)
	defer p.ReleaseTrees()

	turn := t.join(tag)
	defer t.leave(tag, turn)
	select {
	case turn.held <- struct{}{}:
		defer func() { <-turn.held }()
	case <-time.After(within):
		return nil
	}

	for {
		// The first step loads what the previous turn has written. Each later one stores the run
		// before it, or loads the keys again if they have changed.
		if err := step(); err != nil {
			p.Status = Busy
			return err
		}
		left := time.Until(deadline)
		if p.Status != Busy || left <= 0 {
			return nil
		}

		finished := p.run(left)
		if !finished {
			return nil
		}
		p.Status = computed
	}
}

// join returns the turn of a tag, which is kept until all its users have called leave.
func (t *Turns) join(tag uint64) *turn {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.byTag == nil {
		t.byTag = make(map[uint64]*turn)
	}
	if t.byTag[tag] == nil {
		t.byTag[tag] = &turn{held: make(chan struct{}, 1)}
	}
	t.byTag[tag].users++
	return t.byTag[tag]
}

func (t *Turns) leave(tag uint64, turn *turn) {
	t.mu.Lock()
	defer t.mu.Unlock()
	turn.users--
	if turn.users == 0 {
		delete(t.byTag, tag)
	}
}
