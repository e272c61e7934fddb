package cluster

import (
	"sync"
	"time"

	"github.com/murmurate/murmurate/limiter/keyspace"
)

// ProgramTurns lets slow Redis programs with the same tag run one after another, so that they do not keep
// discarding each other's work. The zero value is ready for use.
type ProgramTurns struct {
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
func (t *ProgramTurns) Finish(p *keyspace.Program, tag uint64, within time.Duration, step func() error) error {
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
			p.Status = keyspace.Busy
			return err
		}
		left := time.Until(deadline)
		if p.Status != keyspace.Busy || left <= 0 {
			return nil
		}

		finished := p.RunUnlocked(left)
		if !finished {
			return nil
		}
	}
}

// join returns the turn of a tag, which is kept until all its users have called leave.
func (t *ProgramTurns) join(tag uint64) *turn {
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

func (t *ProgramTurns) leave(tag uint64, turn *turn) {
	t.mu.Lock()
	defer t.mu.Unlock()
	turn.users--
	if turn.users == 0 {
		delete(t.byTag, tag)
	}
}
