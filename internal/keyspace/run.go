package keyspace

import (
	"slices"
	"sync"
	"time"
)

// Step brings p to an outcome without blocking, given the current value of each key. The table calls
// it with its lock held, and stores p.Values if p.Status is then Done. After Busy, see [Turns.Finish].
func (p *Program) Step(now int64, load func(key uint64) Value) {
	wrote := p.Status == computed && !slices.Equal(p.Values, p.Loaded)
	changed := false
	p.Loaded = slices.Grow(p.Loaded[:0], len(p.Keys))[:len(p.Keys)]
	for i, key := range p.Keys {
		v := load(key)
		changed = changed || v != p.Loaded[i]
		p.Loaded[i] = v
	}
	p.Now = now
	switch {
	case p.Runner == nil:
		p.Status = NoRunner
	case p.Status == computed && !wrote: // its reply was true when it began
		p.Status = Done
		p.Values = append(p.Values[:0], p.Loaded...)
	case wrote && !changed, p.run(0):
		p.Status = Done
	default:
		p.Status = Busy
	}
}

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
		if err := step(); err != nil {
			p.Status = Busy
			return err
		}
		if left := time.Until(deadline); p.Status != Busy || left <= 0 || !p.run(left) {
			return nil
		}
		p.Status = computed
	}
}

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
