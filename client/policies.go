package client

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/murmurate/murmurate/client/remote"
	"github.com/murmurate/murmurate/httpapi/wire"
	"github.com/murmurate/murmurate/policy"
)

const (
	// refreshEvery is how often the policies are loaded once Policies has been called.
	refreshEvery = 10 * time.Second
	// keptOutlines is how many versions of the policies are cached. Nodes differ while a new
	// configuration is rolled out.
	keptOutlines = 4
)

// builtIn stands in for the policies until a node has answered.
var builtIn = sync.OnceValue(func() *policy.Set {
	set, _ := policy.NewSet() // the built-in policy is valid
	return set
})

// Policies returns an outline of the policies of the node that answered last. It lacks
// overrides, time zones and the secret values of matches and exemptions, so it may apply a policy
// to more requests than the node does. Until a node has answered, it holds policy.Default alone.
//
// Policies does not block. Every answer to a check updates the outline, and the first call of
// Policies starts loading it every 10 seconds.
func (c *Client) Policies() *policy.Set {
	c.watching.Do(func() { c.spawn(c.watch) })
	if o := c.outlines.current.Load(); o != nil {
		return o.Set
	}
	return builtIn()
}

func (c *Client) watch() {
	for {
		_ = c.Ping(c.life) // the pool logs failures
		select {
		case <-time.After(refreshEvery):
		case <-c.life.Done():
			return
		}
	}
}

// Ping loads the policies from a node. It shows whether the addresses, TLS and token work.
func (c *Client) Ping(ctx context.Context) error {
	if c.life.Err() != nil {
		return ErrClosed
	}
	_, err := c.pool.Do(ctx, c.policiesRequest())
	return refusedOrUnavailable(err)
}

// policiesRequest loads the outline. It is also the probe of an address that has failed.
func (c *Client) policiesRequest() *remote.Request {
	r := &remote.Request{Method: http.MethodGet, Target: "/v1/policies", Header: c.header(""), Idempotent: true}
	r.Header.Set("Accept", wire.MediaType)
	c.expectAnswer(r, 0, new(wire.Answer))
	return r
}

// outlines holds the latest versions of the nodes' policies.
type outlines struct {
	current  atomic.Pointer[wire.Outline] // nil until a node has answered
	versions atomic.Pointer[string]       // of kept, as the value of wire.KnownHeader

	mu   sync.Mutex
	kept []*wire.Outline // newest first
}

// update makes the outline that a names the current one.
func (o *outlines) update(a *wire.Answer) {
	if current := o.current.Load(); current != nil && current.Version == a.Version {
		return
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if i := slices.IndexFunc(o.kept, func(kept *wire.Outline) bool { return kept.Version == a.Version }); i >= 0 {
		o.current.Store(o.kept[i])
		return
	}
	outline, err := wire.DecodeOutline(a.Version, a.Outline)
	if err != nil { // it was just evicted from the cache; the next answer includes it
		return
	}
	o.kept = slices.Insert(o.kept[:min(len(o.kept), keptOutlines-1)], 0, outline)
	versions := make([]string, len(o.kept))
	for i, kept := range o.kept {
		versions[i] = kept.Version
	}
	o.versions.Store(new(strings.Join(versions, ",")))
	o.current.Store(outline)
}

// applied returns the policies of the outline that count r. The error says why the outline
// cannot tell.
func (c *Client) applied(r *policy.Request) ([]policy.Applied, error) {
	applied, err := c.appliedOrCovering(r)
	return slices.DeleteFunc(applied, func(a policy.Applied) bool { return a.CooldownOnly }), err
}

// appliedOrCovering is applied with the policies that only cover r with their cooldown.
func (c *Client) appliedOrCovering(r *policy.Request) ([]policy.Applied, error) {
	set := new(policy.Set) // an inline limit needs no policies
	o := c.outlines.current.Load()
	if o != nil {
		set = o.Set
	}
	isUnknown := o == nil || (o.LacksStrict && r.Policy == "")
	if isUnknown && r.Limit == nil {
		return nil, ErrUnavailable
	}
	return set.Apply(nil, r, policy.MatchOptions{})
}
