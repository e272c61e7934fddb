package graceful

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/signal"
	"sync"
	"syscall"
	"time"
)

const defaultShutdownTimeout = 10 * time.Second

// Options has the fields of murmurate.ServeOptions.
type Options struct {
	Listener        net.Listener
	ShutdownTimeout time.Duration
}

// Node is what Serve needs of a node. Drain and Close bound their own time.
type Node interface {
	Failed() <-chan error
	Drain() error
	Close() error
}

// Serve serves srv until a signal, the end of ctx or a failure. It always closes node.
func Serve(ctx context.Context, node Node, srv *http.Server, o Options) error {
	err := serveAndDrain(ctx, node, srv, o)
	return errors.Join(err, node.Close())
}

func serveAndDrain(ctx context.Context, node Node, srv *http.Server, o Options) error {
	if o.Listener != nil {
		// srv closes it too, but only if it gets as far as serving.
		defer func() { _ = o.Listener.Close() }()
	}
	if err := validate(srv, o); err != nil {
		return err
	}
	running, restoreSignals := signal.NotifyContext(ctx, os.Interrupt, syscall.SIGTERM)
	var serving sync.WaitGroup
	defer serving.Wait()
	served := make(chan error, 1)
	serving.Go(func() { served <- serve(srv, o.Listener) })

	var failure error
	select {
	case <-running.Done():
	case failure = <-node.Failed():
	case failure = <-served:
	}
	if errors.Is(failure, http.ErrServerClosed) {
		// The program has shut srv down itself.
		failure = nil
	}
	// From here on, another signal ends the process at once.
	restoreSignals()

	// An unfinished handoff continues. Close waits for it, and reports its result.
	_ = node.Drain()
	err := shutDown(context.WithoutCancel(ctx), srv, cmp.Or(o.ShutdownTimeout, defaultShutdownTimeout))
	return errors.Join(failure, err)
}

func validate(srv *http.Server, o Options) error {
	if srv == nil {
		return errors.New("murmurate: Serve needs an http.Server, got nil")
	}
	if o.ShutdownTimeout < 0 {
		return fmt.Errorf("murmurate: ShutdownTimeout must not be negative, got %v", o.ShutdownTimeout)
	}
	if c := srv.TLSConfig; c != nil {
		hasCertificate := len(c.Certificates) > 0 || c.GetCertificate != nil || c.GetConfigForClient != nil
		if !hasCertificate {
			return errors.New("murmurate: the server's TLSConfig has no certificate: set Certificates or GetCertificate, or leave TLSConfig nil for plain HTTP")
		}
	}
	return nil
}

func serve(srv *http.Server, listener net.Listener) error {
	secure := srv.TLSConfig != nil
	switch {
	case listener == nil && secure:
		return srv.ListenAndServeTLS("", "")
	case listener == nil:
		return srv.ListenAndServe()
	case secure:
		return srv.ServeTLS(listener, "", "")
	}
	return srv.Serve(listener)
}

// shutDown waits for the requests in flight, and closes their connections after timeout.
func shutDown(ctx context.Context, srv *http.Server, timeout time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	err := srv.Shutdown(ctx)
	if errors.Is(err, context.DeadlineExceeded) {
		err = fmt.Errorf("murmurate: requests were still running after the ShutdownTimeout of %v: %w", timeout, err)
		return errors.Join(err, srv.Close())
	}
	return err
}
