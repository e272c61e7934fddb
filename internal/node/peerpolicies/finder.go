package peerpolicies

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/murmurate/murmurate/internal/node/peercall"
	"github.com/murmurate/murmurate/policy"
)

const (
	// Service is the name under which [Finder.Serve] must be registered.
	Service = "policies"
	timeout = time.Second
	// maxWaits is how many silent members with one digest are waited for, one after the other.
	maxWaits = 2
	// retryAfter keeps the several lookups of one command from each waiting for a silent member.
	retryAfter = 2 * time.Second
)

var errUnencrypted = errors.New("it sends them only if the cluster has a secret, because they may contain keys")

// Options are the parts of a node that a Finder uses. All are required.
type Options struct {
	// Own returns the node's policies.
	Own func() *policy.Set
	// Digests returns the Announced digest of each other member whose policies differ from Own, by name.
	Digests func() map[string]uint64
	Calls   *peercall.Exchange
	// Encrypted is set if members are authenticated, and their traffic is encrypted.
	Encrypted bool
	// Changed is called when Latest has a new result.
	Changed func()
}

// Finder finds the policies of the whole cluster. It is safe for concurrent use.
type Finder struct {
	options Options
	latest  atomic.Pointer[union]

	// mu is held while members are asked, so that concurrent callers share the answers.
	mu      sync.Mutex
	fetched map[uint64]*fetched
}

// fetched is the result of asking for the policies with one digest.
type fetched struct {
	policies []policy.Policy
	// failures is empty if a member has answered.
	failures []policy.MissingMember
	at       time.Time
}

// union is the set of a node's own policies and those that it has fetched.
type union struct {
	own   *policy.Set
	parts []*fetched
	set   *policy.Set
}

// New returns a Finder that has fetched nothing.
func New(o Options) *Finder {
	return &Finder{options: o}
}

// Serve answers a member that asks for this node's policies.
func (f *Finder) Serve(context.Context, string, []byte) ([]byte, error) {
	policies := slices.Clone(f.options.Own().Policies())
	for i := range policies {
		policies[i].StartOver = "" // release 0.7 would refuse all the policies for it
	}
	if !f.options.Encrypted && slices.ContainsFunc(policies, mayHaveSecrets) {
		return nil, errUnencrypted
	}
	return encode(policies)
}

// mayHaveSecrets reports whether p has keys, or values of requests, which may be credentials.
func mayHaveSecrets(p policy.Policy) bool {
	hasValues := func(m *policy.Match) bool {
		return m != nil && len(m.Header)+len(m.HeaderRegex)+len(m.Query)+len(m.QueryRegex)+len(m.Attribute)+len(m.AttributeRegex) > 0
	}
	return len(p.Overrides) > 0 || len(p.Exempt) > 0 || hasValues(&p.Match) || hasValues(p.Cooldown.Covers)
}

// Latest returns the last result of Find without asking anybody, or the node's policies if they are newer.
func (f *Finder) Latest() *policy.Set {
	own := f.options.Own()
	if u := f.latest.Load(); u != nil && u.own == own {
		return u.set
	}
	return own
}

// Find returns the node's policies, followed by those that only other members have. It also returns
// members whose policies it could not read, so that the absence of a name proves nothing.
func (f *Finder) Find(ctx context.Context) (*policy.Set, []policy.MissingMember) {
	return f.find(ctx, false)
}

// FindAgain is like Find, but fetches all policies again, because a digest does not cover policy.Policy.Protect.
func (f *Finder) FindAgain(ctx context.Context) (*policy.Set, []policy.MissingMember) {
	return f.find(ctx, true)
}

func (f *Finder) find(ctx context.Context, again bool) (*policy.Set, []policy.MissingMember) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if again {
		f.fetched = nil
	}

	// The result is shared, so a caller that gives up must not make a member seem silent to the next one.
	parts := f.updateLocked(context.WithoutCancel(ctx))
	var unread []policy.MissingMember
	for _, part := range parts {
		unread = append(unread, part.failures...)
	}
	parts = slices.DeleteFunc(parts, func(part *fetched) bool { return len(part.failures) > 0 })

	own := f.options.Own()
	u := f.latest.Load()
	if u == nil || u.own != own || !slices.Equal(u.parts, parts) {
		before := f.Latest()
		u = &union{own: own, parts: parts, set: join(own, parts)}
		f.latest.Store(u)
		if u.set != before {
			f.options.Changed()
		}
	}
	return u.set, unread
}

// updateLocked makes f.fetched cover the members' digests and no others. It returns the values in a stable order.
func (f *Finder) updateLocked(ctx context.Context) (parts []*fetched) {
	digests := f.options.Digests()
	members := make(map[uint64][]string)
	var order []uint64
	for _, name := range slices.Sorted(maps.Keys(digests)) {
		digest := digests[name]
		if members[digest] == nil {
			order = append(order, digest)
		}
		members[digest] = append(members[digest], name)
	}

	parts = make([]*fetched, len(order))
	var fetching sync.WaitGroup
	for i, digest := range order {
		known := f.fetched[digest]
		if known != nil && (len(known.failures) == 0 || time.Since(known.at) < retryAfter) {
			parts[i] = known
			continue
		}
		fetching.Go(func() { parts[i] = f.fetch(ctx, digest, members[digest]) })
	}
	fetching.Wait()

	f.fetched = make(map[uint64]*fetched)
	for i, digest := range order {
		f.fetched[digest] = parts[i]
	}
	return parts
}

// fetch asks members until one sends the policies with the given digest.
func (f *Finder) fetch(ctx context.Context, digest uint64, members []string) *fetched {
	var failures []policy.MissingMember
	waits := 0
	for _, member := range members {
		began := time.Now()
		policies, err := f.ask(ctx, member, digest)
		if err == nil {
			return &fetched{policies: policies}
		}
		failures = append(failures, policy.MissingMember{Member: member, Reason: explain(err)})

		// A member that is down or still starting fails at once, so all of those can be tried.
		if time.Since(began) >= timeout {
			waits++
		}
		if waits == maxWaits {
			break
		}
	}
	return &fetched{failures: failures, at: time.Now()}
}

// Of returns the policies of one member.
func (f *Finder) Of(ctx context.Context, member string) (*policy.Set, error) {
	body, err := f.options.Calls.Call(ctx, member, Service, nil, timeout)
	if err != nil {
		return nil, err
	}
	return decode(body)
}

func (f *Finder) ask(ctx context.Context, member string, digest uint64) ([]policy.Policy, error) {
	set, err := f.Of(ctx, member)
	if err != nil {
		return nil, err
	}
	if policyDigest(set) != digest {
		return nil, errors.New("they have just changed") // gossip will bring the new digest
	}
	return set.Policies(), nil
}

func explain(err error) string {
	switch {
	case errors.Is(err, peercall.ErrNoService):
		return "it is still starting"
	case errors.Is(err, peercall.ErrUnreachable):
		return peercall.ErrUnreachable.Error()
	}
	return err.Error()
}

// join returns the policies of own, and those of parts that have other names. A configured policy named
// "default" takes the place of the built-in one, which nobody has asked for.
func join(own *policy.Set, parts []*fetched) *policy.Set {
	if len(parts) == 0 {
		return own
	}
	var all []policy.Policy
	taken := make(map[string]bool)
	add := func(policies []policy.Policy) {
		for i := range policies {
			if name := policies[i].Name; !taken[name] {
				taken[name] = true
				all = append(all, policies[i])
			}
		}
	}
	if Announced(own) != 0 {
		add(own.Policies())
	}
	for _, part := range parts {
		add(part.policies)
	}
	add(own.Policies())

	set, err := policy.NewSet(all...)
	if err != nil {
		return own // it cannot happen, because each policy is valid and has a name of its own
	}
	return set
}
