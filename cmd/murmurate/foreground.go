package main

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"runtime"
	"time"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/config"
	"github.com/murmurate/murmurate/httpapi"
	"github.com/murmurate/murmurate/server"
)

// readyPoll is how often a starting node is asked whether it is ready.
const readyPoll = 20 * time.Millisecond

// echoWithin is how soon after the first signal another one counts as a duplicate. When a
// process group is stopped, as by timeout(1), a signal may be delivered twice.
const echoWithin = 200 * time.Millisecond

var (
	errSecondSignal = errors.New("ended at once by a second signal")
	errCountersLost = errors.New("counters may be lost, because they could be neither handed off nor saved; " +
		"if the log shows that time ran out, raise node.shutdown_timeout")
)

// foreground runs a server as the process: it tunes the runtime, prints the server's state and
// translates signals.
type foreground struct {
	*shell
	signals <-chan os.Signal // to stop
	hangups <-chan os.Signal // to reload
	log     *slog.Logger     // nil until the configuration has been loaded
	private bool             // prints only its URL

	// logMemoryLimit is the result of limitMemory, for when there is a log.
	logMemoryLimit func(*slog.Logger)
}

// serve runs a server until it fails, a signal arrives or ctx ends.
func (fg *foreground) serve(ctx context.Context, o server.Options) error {
	fg.logMemoryLimit = limitMemory() // the default of limiter.max_keys follows it
	leaveRoomForProgram()
	o.LogOutput = fg.stderr
	o.Profiler = profiler()
	o.OnLoad = fg.loaded
	srv, err := fg.start(ctx, o)
	if srv == nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go fg.reloadOnHangup(ctx, srv)
	if !fg.private {
		for _, l := range listenersOf(srv) {
			fg.announce(l)
		}
	}
	poll := time.NewTicker(readyPoll)
	defer poll.Stop()
	for {
		select {
		case <-poll.C:
			if readiness := srv.Readiness(); readiness.Ready {
				poll.Stop()
				fg.announceReady(srv.URL(), readiness, o.File)
			}
		case <-ctx.Done():
			return fg.stop(srv)
		case s := <-fg.signals:
			fg.log.Info("draining", "signal", s.String())
			return fg.stop(srv)
		case err := <-srv.Failed():
			return errors.Join(err, fg.stop(srv))
		}
	}
}

// start is server.Start, which may wait for other nodes. If a signal ends the wait, it
// returns neither a server nor an error.
func (fg *foreground) start(ctx context.Context, o server.Options) (*server.Server, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var srv *server.Server
	var err error
	started := make(chan struct{})
	go func() {
		defer close(started)
		srv, err = server.Start(ctx, o)
	}()
	var signal os.Signal
	select {
	case <-started:
		return srv, err
	case signal = <-fg.signals:
	}
	cancel()
	if err := fg.unlessSignalled(started); err != nil {
		return nil, err
	}
	if fg.log == nil { // the configuration is invalid
		return nil, err
	}
	fg.log.Info("stopped during startup", "signal", signal.String())
	if srv == nil {
		return nil, nil
	}
	return nil, fg.stop(srv)
}

func (fg *foreground) loaded(_ *config.Config, log *slog.Logger) {
	if fg.log == nil {
		fg.log = log
		runtime.GC() // let the node reuse the memory in which a large file was parsed
		fg.logMemoryLimit(log)
		if fg.getenv("GOGC") == "" {
			paceCollector()
		}
	}
}

// announceReady tells whoever started the process that it takes requests at url.
func (fg *foreground) announceReady(url string, readiness httpapi.Readiness, configFile string) {
	if fg.private {
		fg.announce(urlLine{url})
		return
	}
	line := newReadyLine(readiness)
	if configFile == "" { // the built-in policy exists
		line.Try = curlHint(url)
	}
	fg.announce(line)
}

func (fg *foreground) announce(f finding) {
	if err := fg.print(f); err != nil {
		fg.log.Warn("cannot write to standard output", "error", err)
	}
}

func (fg *foreground) reloadOnHangup(ctx context.Context, srv *server.Server) {
	for {
		select {
		case <-fg.hangups:
			_ = srv.Reload(ctx, "SIGHUP") // the server logs the result
		case <-ctx.Done():
			return
		}
	}
}

// stop closes the server, unless another signal comes first. Of the steps that can fail, only
// a loss of counters fails the stop. The server logs the others.
func (fg *foreground) stop(srv *server.Server) error {
	var closed error
	done := make(chan struct{})
	go func() {
		defer close(done)
		closed = srv.Close()
	}()
	if err := fg.unlessSignalled(done); err != nil {
		return err
	}
	if errors.Is(closed, murmurate.ErrCountersLost) {
		return errCountersLost
	}
	return nil
}

// unlessSignalled waits for done, or returns an error on a second signal.
func (fg *foreground) unlessSignalled(done <-chan struct{}) error {
	began := time.Now()
	for {
		select {
		case <-done:
			return nil
		case <-fg.signals:
			if time.Since(began) > echoWithin {
				return errSecondSignal
			}
		}
	}
}
