package membership

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"sync"
)

// seeds holds the entries of Options.Join and the last error of each.
type seeds struct {
	list     []string
	self     netip.AddrPort
	resolver *Resolver
	// wildcard is set if the node listens on every address of its host.
	wildcard bool

	mu   sync.Mutex
	errs map[string]string
	// answered has the seeds that have led to a running node, which may be this one.
	answered map[string]bool
	// ledHere has the seeds that have led to this node in the current round.
	ledHere map[string]bool
	// doubtful are the host names that did not lead to this node in the last complete round.
	doubtful []string
	lookup   lookup
	// failed is set if an exchange with a seed has failed since that lookup.
	failed bool
}

// lookup is what the seeds resolved to at the start of a round.
type lookup struct {
	// others are the addresses that are not this node's.
	others []string
	// incomplete is set if a seed had no address, or one that cannot work.
	incomplete bool
}

func newSeeds(o *Options, self netip.AddrPort) *seeds {
	resolver := NewResolver()
	if o.Resolve != nil {
		resolver.LookUpHost = o.Resolve
	}
	bind, _ := netip.ParseAddrPort(o.GossipAddress) // checkAddresses has validated it
	wildcard := bind.Addr().IsUnspecified()
	s := &seeds{
		list: o.Join, self: self, resolver: resolver, wildcard: wildcard,
		errs: make(map[string]string), answered: make(map[string]bool), ledHere: make(map[string]bool),
	}
	s.endRound() // every name is doubtful until it has been looked up
	return s
}

// addresses resolves every seed again, and omits this node's own address. It calls unusable
// for each seed that has no address, or one that cannot work.
func (s *seeds) addresses(ctx context.Context, unusable func(seed, reason string)) []target {
	var found lookup
	fail := func(seed, reason string) {
		found.incomplete = true
		s.setError(seed, reason)
		unusable(seed, reason)
	}

	own := s.ownAddresses()
	isOwn := func(ap netip.AddrPort) bool { return slices.Contains(own, ap) }
	var targets []target
	for _, result := range s.resolver.Resolve(ctx, s.list, s.self.Port()) {
		seed := result.Seed
		if result.Err != nil {
			fail(seed, result.Err.Error())
		}
		listsSelf := slices.ContainsFunc(result.Addresses, isOwn)
		for _, ap := range result.Addresses {
			if isOwn(ap) {
				s.noteSelf(seed)
				continue
			}
			found.others = append(found.others, ap.String())
			if s.self.Addr().IsLoopback() && !ap.Addr().IsLoopback() {
				fail(seed, fmt.Sprintf("%s cannot reach this node at %s; set cluster.secret and leave cluster.gossip and cluster.peer unset, or set cluster.advertise and listen on that address", ap, s.self))
				continue
			}
			only := isOnlyOfItsVersion(ap, result.Addresses)
			targets = append(targets, target{addr: ap.String(), seed: seed, only: only, twin: only && listsSelf})
		}
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	s.lookup = found
	s.failed = false
	return targets
}

// lastLookup returns the result of the latest call of addresses. The caller must not change it.
func (s *seeds) lastLookup() lookup {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.lookup
}

// noteFailure records that an exchange with the seed t has failed.
func (s *seeds) noteFailure(t target) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.failed = s.failed || !t.twin
}

// allAnswered reports whether every seed was resolved in the current round, and no exchange with one has failed.
func (s *seeds) allAnswered() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return !s.lookup.incomplete && !s.failed
}

// ownAddresses returns the addresses at which this node would reach itself. A name can list
// it under both IPv4 and IPv6, and an exchange with itself would pass for contact with the cluster.
func (s *seeds) ownAddresses() []netip.AddrPort {
	own := []netip.AddrPort{s.self}
	if !s.wildcard {
		return own
	}
	ips, _ := InterfaceAddresses() // without them, only the advertised address is known
	for _, ip := range ips {
		own = append(own, netip.AddrPortFrom(ip, s.self.Port()))
	}
	return own
}

// setError records why a seed failed. An empty reason clears the error.
func (s *seeds) setError(seed, reason string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if reason == "" {
		delete(s.errs, seed)
		return
	}
	s.errs[seed] = reason
}

func (s *seeds) noteAnswer(seed string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.answered[seed] = true
}

// noteSelf records that a seed has led to this node.
func (s *seeds) noteSelf(seed string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.answered[seed] = true
	s.ledHere[seed] = true
}

// endRound updates the doubtful names, once every address of the round has been tried.
func (s *seeds) endRound() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.doubtful = nil
	for _, seed := range s.list {
		if MayBeStale(seed) && !s.ledHere[seed] {
			s.doubtful = append(s.doubtful, seed)
		}
	}
	clear(s.ledHere)
}

// doubtfulNames returns startFacts.doubtfulNames. The caller must not change the slice.
func (s *seeds) doubtfulNames() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.doubtful
}

// noneAnswered reports whether there are seeds, and none has ever led to a running node.
func (s *seeds) noneAnswered() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.list) > 0 && len(s.answered) == 0
}

// MissesSeed reports whether an entry of Options.Join has never led to a running node.
func (m *Membership) MissesSeed() bool {
	s := m.seeds
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.ContainsFunc(s.list, func(seed string) bool { return !s.answered[seed] })
}

// errorSummary describes the errors of the seeds in their configured order. It returns "" if
// there are none.
func (s *seeds) errorSummary() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	var b strings.Builder
	for _, seed := range s.list {
		if reason := s.errs[seed]; reason != "" {
			if b.Len() > 0 {
				b.WriteString("; ")
			}
			fmt.Fprintf(&b, "the seed %s %s", seed, reason)
		}
	}
	return b.String()
}
