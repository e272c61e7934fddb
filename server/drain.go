package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/murmurate/murmurate/config"
)

// The most time that each step before closing the node may take. They shrink in proportion if
// node.shutdown_timeout is below its default. The handoff continues during all of them.
const (
	leaveWithin  = 2 * time.Second
	lingerWithin = 2 * time.Second
	stopWithin   = time.Second
	// finishWithin outlasts a check that waits for a slow owner, even when it is halved.
	finishWithin = 2 * time.Second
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
// Drain waits for the handoff for at most two seconds, and returns an error if it is not
// finished by then. It continues, and Close waits for the rest.
//
// Later calls wait for the first and return its result.
func (s *Server) Drain() error { return s.drain() }

// Close drains the node if that has not been done, finishes the requests in flight on
// its listeners, saves its counters and leaves the cluster. Together with Drain it takes at
// most node.shutdown_timeout more than http.shutdown_delay. A step that fails or takes too
// long is logged and returned, and the remaining steps still run. The error matches
// [murmurate.ErrCountersLost] if counters could be neither handed off nor saved.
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
	began := time.Now()
	ctx, cancel := context.WithTimeout(context.Background(), s.scaled(leaveWithin))
	defer cancel()
	err := s.node.Drain(ctx)
	s.drainTook = time.Since(began)
	if err != nil {
		return fmt.Errorf("hand off counters: %w", err)
	}
	return nil
}

func (s *Server) runClose() error {
	_ = s.Drain() // closing the node waits for the same handoff, and reports its result
	deadline := time.Now().Add(s.shutdownTimeout() - s.drainTook)
	var errs []error
	if len(s.front.listeners) > 0 {
		errs = append(errs,
			s.step("wait for requests to stop", s.scaled(lingerWithin), s.linger),
			s.step("close the listener", s.scaled(stopWithin), s.front.stop),
			s.step("finish requests in flight", s.scaled(finishWithin), s.front.shutdown))
	}
	return errors.Join(append(errs, s.step("close the node", time.Until(deadline), s.closeNode))...)
}

func (s *Server) shutdownTimeout() time.Duration {
	return cmp.Or(s.cfg.Node.ShutdownTimeout, config.DefaultShutdownTimeout)
}

// scaled shortens the time for a step to fit node.shutdown_timeout.
func (s *Server) scaled(d time.Duration) time.Duration {
	return time.Duration(float64(d) * min(s.shutdownTimeout().Seconds()/config.DefaultShutdownTimeout.Seconds(), 1))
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
	for _, api := range s.apis {
		defer api.FlushAuditLog()
	}
	flushed := s.stopTracing(ctx)
	defer flushed()
	s.activity.Stop(ctx)
	err := errors.Join(s.node.Close(ctx), s.webhook.Close(ctx)) // the last settlements can cause events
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
