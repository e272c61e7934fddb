package server

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"reflect"
	"time"

	"github.com/murmurate/murmurate"
	"github.com/murmurate/murmurate/config"
	"github.com/murmurate/murmurate/config/diff"
	"github.com/murmurate/murmurate/internal/auditlog"
	"github.com/murmurate/murmurate/internal/node"
	"github.com/murmurate/murmurate/internal/timing/tick"
	"github.com/murmurate/murmurate/policy"
)

// pollInterval is how often the configuration's files are checked for changes.
const pollInterval = time.Second

var errNoFiles = errors.New("nothing to reload: the node runs without files, or reads its configuration from a pipe")

// Reload reads the configuration now, without waiting for the server to notice a change.
// After an error the previous configuration stays in effect. The result is also logged,
// with cause, such as "SIGHUP".
func (s *Server) Reload(ctx context.Context, cause string) error {
	result := make(chan error, 1)
	select {
	case s.reloadRequests <- reloadRequest{cause, result}:
	case <-s.stopping:
		return murmurate.ErrClosed
	case <-ctx.Done():
		return ctx.Err()
	}
	select {
	case err := <-result:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

type reloadRequest struct {
	cause  string
	result chan<- error
}

// reloader applies changes of the configuration. One goroutine uses it.
type reloader struct {
	*Server
	watch   *config.Watch
	inForce *config.Config
	logged  string // the errors that were logged last
}

// run reloads on request and when a file has changed, until the server drains.
func (f *reloader) run() {
	defer close(f.reloaderDone)
	for {
		select {
		case <-f.stopping:
			return
		case <-tick.After(pollInterval):
			rulesChanged := f.hasRuleFiles() && f.rules.Changed()
			if f.watch.Changed() || rulesChanged {
				_ = f.reload("a file has changed") // logged, and shown in /readyz
			}
		case r := <-f.reloadRequests:
			r.result <- f.reload(r.cause)
		}
	}
}

// reload reads the configuration and the rule files, and applies them if neither has errors.
func (f *reloader) reload(cause string) error {
	if !f.watch.HasFiles() && !f.hasRuleFiles() {
		f.log.Warn(errNoFiles.Error(), "cause", cause)
		return errNoFiles
	}
	// The rules come first, because the configuration makes sure that the memory left is enough to apply it.
	applyRules, rulesErr := f.loadRules()
	next, err := f.watch.Reload(f.inForce) // also after an error, so that this change counts as seen
	var changes diff.Diff
	err = cmp.Or(err, rulesErr)
	if err == nil {
		changes, err = f.compareAndApply(next)
	}
	if err != nil {
		f.reloads.failed(err)
		f.reloads.refused.Add(1)
		f.logFailure(cause, err)
		f.renewCertificatesOnly()
		f.renewTokensOnly()
		return err
	}
	applyRules()
	f.inForce = settingsOf(next)
	f.showDoctor(f.inForce)
	f.logged = ""
	f.reloads.succeeded(time.Now())
	f.reloads.applied.Add(1)
	auditlog.Write(context.Background(), f.log, slog.LevelInfo, "configuration reloaded", "cause", cause, "policies", len(next.Policies))
	f.loaded(next)
	f.logRules()
	logDiff(f.log, changes)
	return nil
}

func (f *reloader) loadRules() (apply func(), err error) {
	if !f.hasRuleFiles() {
		return func() {}, nil
	}
	return f.rules.Load()
}

// compareAndApply applies next, which the watch has just loaded, and returns how it differs.
func (f *reloader) compareAndApply(next *config.Config) (diff.Diff, error) {
	if err := f.checkStaysClosed(next); err != nil {
		return diff.Diff{}, err
	}
	set, err := f.policies(next)
	if err != nil {
		return diff.Diff{}, err
	}
	settings := f.watch.Settings()
	running := *f.settings.Load()
	changes := f.compare(diff.NewOutline(settings, set))
	inEffect := diff.Reloaded(running, settings)
	if err := f.apply(next, set, inEffect, diff.Restarted(running, settings)); err != nil {
		return changes, err
	}
	f.settings.Store(&inEffect)
	return changes, nil
}

// apply changes what can be changed while the node runs, or nothing if there
// is an error.
func (f *reloader) apply(next *config.Config, set *policy.Set, inEffect, afterRestart []diff.Setting) error {
	webhooks, err := f.webhookEndpoints(next)
	if err != nil {
		return err
	}
	err = (*node.Node)(f.node).Reload(set, inEffect, afterRestart, func() error {
		if err := f.renew(next); err != nil {
			return err
		}
		f.metrics.AddPolicies(set.Names()...)  // before the first decision by them
		if err := f.setJWT(next); err != nil { // before the policies that need it
			return err
		}
		f.webhook.Configure(webhooks) // before their first event
		return nil
	})
	f.metrics.SetPolicies(f.node.Policies().Names()...)
	if err != nil {
		return err
	}
	f.setAccess(&next.HTTP)
	for _, v := range f.services {
		v.Configure(settingsOf(next))
	}
	f.top.Configure(topSettings(next))
	f.level.Set(logLevel(next.Log))
	return nil
}

// renew applies the certificates of next to the listeners that were started with TLS.
func (f *reloader) renew(next *config.Config) error {
	var server *httpsConfig
	if f.certificates != nil && next.ServerPEM().Cert != nil {
		var err error
		server, err = serverTLS(next)
		if err != nil {
			return err
		}
	}
	if p := next.PeerPEM(); f.cfg.Cluster.TLS.Cert != "" && p.Cert != nil {
		if err := f.node.SetCertificates(p.Cert, p.Key, p.CA); err != nil {
			return err
		}
	}
	if server != nil {
		f.certificates.current.Store(server)
	}
	return nil
}

// renewCertificatesOnly rereads the certificates after a failed reload, so that an error
// in a policy does not let them expire.
func (f *reloader) renewCertificatesOnly() {
	renewed, ok := f.inForce.WithCertificates()
	if !ok || reflect.DeepEqual(renewed, f.inForce) {
		return
	}
	if err := f.renew(renewed); err != nil {
		f.log.Error("certificates not renewed", "error", err)
		return
	}
	f.inForce = renewed
	f.showDoctor(f.inForce)
	f.log.Info("certificates renewed; the rest of the configuration is unchanged")
	logCertificates(f.log, renewed, time.Now())
}

// logFailure logs a failed reload, and its errors unless they are the same as last time.
func (f *reloader) logFailure(cause string, err error) {
	const message = "configuration not reloaded: the previous one stays in effect"
	faults, ok := errors.AsType[*config.Faults](err)
	if !ok {
		f.log.Error(message, "cause", cause, "error", err)
		return
	}
	f.log.Error(message, "cause", cause, "faults", len(faults.List))
	if err.Error() == f.logged {
		return
	}
	f.logged = err.Error()
	logFaults(f.log, slog.LevelError, "configuration error", faults.List)
}
