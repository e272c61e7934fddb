package webhook

import (
	"context"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/murmurate/murmurate/internal/node/threshold"
)

// Endpoints are the webhooks of a configuration.
type Endpoints struct {
	// Shared gets the events of the policies that have no webhook of their own.
	Shared Endpoint
	// Policies has an entry for every policy. It is zero for one that uses Shared.
	Policies map[string]Endpoint
}

// Router passes each event to the Sender of its policy. It is safe for concurrent use.
type Router struct {
	options Options // of every sender, apart from Endpoint and Policy
	routes  atomic.Pointer[routes]

	mu      sync.Mutex // held to replace routes, and to start or close senders
	running bool
}

// routes is immutable.
type routes struct {
	shared *Sender
	// own has the sender of each policy that has ever had a webhook of its own. One without a URL
	// stays, so that its totals remain in the metrics.
	own map[string]*Sender
	// usesShared has those of the same policies that now exist without a webhook. A removed policy is not
	// among them: a call that was under way during the reload must not tell the shared webhook of its customer.
	usesShared map[string]bool
}

func (r *routes) senders() []*Sender {
	return slices.AppendSeq([]*Sender{r.shared}, maps.Values(r.own))
}

// NewRouter returns a Router, which queues events until [Router.Start]. It ignores o.Endpoint and o.Policy.
func NewRouter(o Options, e Endpoints) *Router {
	r := &Router{options: o}
	r.routes.Store(&routes{shared: r.newSender("")})
	r.Configure(e)
	return r
}

func (r *Router) newSender(policyName string) *Sender {
	o := r.options
	o.Endpoint = Endpoint{}
	o.Policy = policyName
	return New(o)
}

// WebhookOf implements threshold.Webhooks.
func (r *Router) WebhookOf(policyName string) (_ threshold.Receiver, own bool) {
	now := r.routes.Load()
	if s := now.own[policyName]; s != nil && !now.usesShared[policyName] {
		return s, true
	}
	return now.shared, false
}

// Configure replaces the endpoints, as [Sender.Configure] does. Queued events never move to another
// sender, so those of a policy that loses its own webhook are dropped. Call it before the policies of e
// take effect, or a new policy's first events would go to the shared webhook.
func (r *Router) Configure(e Endpoints) {
	r.mu.Lock()
	defer r.mu.Unlock()
	old := r.routes.Load()
	next := &routes{shared: old.shared, own: make(map[string]*Sender), usesShared: make(map[string]bool)}
	next.shared.Configure(e.Shared)
	for name, s := range old.own {
		endpoint, exists := e.Policies[name]
		s.Configure(endpoint)
		next.own[name] = s
		next.usesShared[name] = exists && endpoint.URL == ""
	}
	for name, endpoint := range e.Policies {
		if endpoint.URL == "" || next.own[name] != nil {
			continue
		}
		s := r.newSender(name)
		s.Configure(endpoint)
		if r.running {
			s.Start()
		}
		next.own[name] = s
	}
	r.routes.Store(next)
}

// Start loads the saved events and begins to deliver. The node must have locked the data directory.
func (r *Router) Start() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.running = true
	senders := r.routes.Load().senders()
	r.removeOtherFiles(senders)
	for _, s := range senders {
		s.Start()
	}
}

// removeOtherFiles deletes the saved events of webhooks that were removed while the node was stopped.
// Nothing else would, and they may have keys.
func (r *Router) removeOtherFiles(senders []*Sender) {
	dir := r.options.DataDir
	if dir == "" {
		return
	}
	files, _ := fs.Glob(os.DirFS(dir), policyFiles) // the pattern is valid
	for _, file := range files {
		if slices.ContainsFunc(senders, func(s *Sender) bool { return s.file == file }) {
			continue
		}
		if err := os.Remove(filepath.Join(dir, file)); err != nil {
			r.options.Logger.Warn("cannot delete the saved events of a removed webhook", "file", file, "error", err)
		} else {
			r.options.Logger.Warn("saved webhook events dropped: their policy no longer has a webhook", "file", file)
		}
	}
}

// Close closes all senders at once; see [Sender.Close].
func (r *Router) Close(ctx context.Context) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.running = false
	senders := r.routes.Load().senders()
	errs := make([]error, len(senders))
	var closing sync.WaitGroup
	for i, s := range senders {
		closing.Go(func() { errs[i] = s.Close(ctx) })
	}
	closing.Wait()
	return errors.Join(errs...)
}
