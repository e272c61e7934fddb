package durableshare

import (
	"context"
	"fmt"
	"time"

	"github.com/murmurate/murmurate/cluster"
	"github.com/murmurate/murmurate/internal/timing"
)

// Store keeps records across restarts, as store.Records does.
type Store interface {
	All() (map[string][]byte, error)
	// Put writes all records or none. A nil value deletes a record.
	Put(records map[string][]byte) error
}

// write is one group commit.
type write struct {
	done chan struct{}
	err  error
}

// Sync waits until all changes so far are on disk. Those of a failed write join the next.
func (s *Share) Sync(ctx context.Context) error {
	s.mu.Lock()
	w := s.startWriteLocked()
	s.mu.Unlock()
	if err := w.wait(ctx, timing.Deadline); err != nil {
		return fmt.Errorf("%w: this node cannot store its share: %w", cluster.ErrInDoubt, err)
	}
	return nil
}

// wait returns the outcome of w, which may be nil.
func (w *write) wait(ctx context.Context, within time.Duration) error {
	if w == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	select {
	case <-w.done:
		return w.err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// startWriteLocked returns the write that has the latest change, or nil if that is on disk.
func (s *Share) startWriteLocked() *write {
	if !s.machine.Dirty() {
		return s.writing
	}
	if s.next == nil {
		s.next = &write{done: make(chan struct{})}
		if s.writing == nil {
			go s.writeNext()
		}
	}
	return s.next
}

func (s *Share) writeNext() {
	s.mu.Lock()
	w := s.next
	s.writing = w
	s.next = nil
	records := s.machine.StartWrite()
	s.mu.Unlock()

	if s.o.Store != nil {
		w.err = s.o.Store.Put(records)
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	s.machine.EndWrite(w.err)
	s.writing = nil
	close(w.done)
	if s.next != nil {
		go s.writeNext()
	} else if w.err != nil {
		cluster.Signal(s.wake) // the next pass tries again
	}
}
