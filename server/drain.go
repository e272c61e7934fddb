package server

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"
)

// The time that each step of the shutdown may take: ten seconds in all.
const (
	leaveWithin  = 2 * time.Second
	lingerWithin = 2 * time.Second
	stopWithin   = time.Second
	finishWithin = 2 * time.Second
	closeWithin  = 3 * time.Second
)

// A draining node listens until no request has come for silentParts ticks in a row. Counting
// ticks, not time, keeps a pause of the whole process from being taken for silence.
const (
	silentPart  = 50 * time.Millisecond
	silentParts = 6
)

// Drain reports the node as not ready, waits for http.shutdown_delay, and hands its
// counters to the other nodes. The node still decides checks afterwards. A program with
// its own HTTP server calls Drain, shuts that server down, and then calls Close.
//
// Later calls wait for the first and return its result.
func (s *Server) Drain() error { return s.drain() }

// Close drains the node if that has not been done, finishes the requests in flight on
// its listeners, saves its counters and leaves the cluster. It takes at most ten seconds
// more than http.shutdown_delay. A step that fails or takes too long is logged and
// returned, and the remaining steps still run.
//
// Later calls wait for the first and return its result.
func (s *Server) Close() error { return s.close() }

func (s *Server) runDrain() error {
	s.draining.Store(true)
	close(s.stopping)
	// The node stays a full member during the delay, so limits remain exact even if
	// all nodes stop together. A node that has failed should not keep serving.
	if delay := s.cfg.HTTP.ShutdownDelay; delay > 0 && !s.broken.Load() {
		s.log.Info("not ready; still serving until http.shutdown_delay has passed", "delay", delay.String())
		time.Sleep(delay)
	}
	// Until now, a client that reconnected could have been sent here again.
	for _, v := range s.services {
		v.Drain()
	}
	return s.step("hand off counters", leaveWithin, s.node.Drain)
}

func (s *Server) runClose() error {
	errs := []error{s.Drain()}
	if len(s.front.listeners) > 0 {
		errs = append(errs,
			s.step("wait for requests to stop", lingerWithin, s.linger),
			s.step("close the listener", stopWithin, s.front.stop),
			s.step("finish requests in flight", finishWithin, s.front.shutdown))
	}
	return errors.Join(append(errs, s.step("close the node", closeWithin, s.closeNode))...)
}

func (s *Server) step(name string, within time.Duration, run func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(context.Background(), within)
	defer cancel()
	if err := run(ctx); err != nil {
		s.log.Warn("a shutdown step did not finish", "step", name, "error", err)
		return fmt.Errorf("%s: %w", name, err)
	}
	return nil
}

// closeNode closes the node first, because a reload may be stuck on a disk that does not answer.
func (s *Server) closeNode(ctx context.Context) error {
	defer s.jwt.Close()
	flushed := s.stopTracing(ctx)
	defer flushed()
	s.activity.Stop(ctx)
	err := s.node.Close(ctx)
	select {
	case <-s.reloaderDone:
		return err
	case <-ctx.Done():
		return errors.Join(err, ctx.Err())
	}
}

// closeWhileDraining makes clients reconnect elsewhere while the node drains, and notes
// that requests still come. A client that reused its connection just as the server closed
// it would see its check fail.
func (s *Server) closeWhileDraining(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if s.draining.Load() {
			w.Header().Set("Connection", "close")
			s.noteRequest()
		}
		next.ServeHTTP(w, r)
	})
}

// noteRequest tells linger that requests still come.
func (s *Server) noteRequest() {
	if s.draining.Load() {
		select {
		case s.arrived <- struct{}{}:
		default:
		}
	}
}

// linger waits until requests stop. It is not an error if they still come when ctx ends,
// because some clients ignore readiness.
func (s *Server) linger(ctx context.Context) error {
	part := time.NewTicker(silentPart)
	defer part.Stop()
	for silent := 0; silent < silentParts; {
		select {
		case <-s.arrived:
			silent = 0
		case <-part.C:
			silent++
		case <-ctx.Done():
			return nil
		}
	}
	return nil
}
