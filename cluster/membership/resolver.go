package membership

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"sync"
	"time"
)

const (
	// lookUpTimeout bounds all DNS queries for one seed.
	lookUpTimeout = 2 * time.Second
	// maxSRVTargets bounds the SRV targets that one look-up resolves. Every node repeats the look-up,
	// so a fleet's queries would otherwise grow with the square of its size.
	maxSRVTargets = 8
)

// Resolver looks up seeds.
type Resolver struct {
	LookUpHost func(ctx context.Context, host string) ([]netip.Addr, error)
	lookUpSRV  func(ctx context.Context, service, protocol, name string) (string, []*net.SRV, error)
}

// NewResolver returns a Resolver that uses the system's DNS settings.
func NewResolver() *Resolver {
	return &Resolver{
		LookUpHost: func(ctx context.Context, host string) ([]netip.Addr, error) {
			return net.DefaultResolver.LookupNetIP(ctx, "ip", host)
		},
		lookUpSRV: net.DefaultResolver.LookupSRV,
	}
}

// LookUpResult is the outcome for one seed.
type LookUpResult struct {
	Seed      string
	Addresses []netip.AddrPort
	// Err completes a sentence that begins with "the seed NAME".
	Err error
}

// Resolve looks up all seeds concurrently, and returns their results in the same order.
// A host without a port gets defaultPort.
func (r *Resolver) Resolve(ctx context.Context, seeds []string, defaultPort uint16) []LookUpResult {
	ctx, cancel := context.WithTimeout(ctx, lookUpTimeout)
	defer cancel()
	results := make([]LookUpResult, len(seeds))
	var lookUps sync.WaitGroup
	for i, seed := range seeds {
		lookUps.Go(func() {
			addresses, err := r.resolveSeed(ctx, seed, defaultPort)
			results[i] = LookUpResult{Seed: seed, Addresses: addresses, Err: err}
		})
	}
	lookUps.Wait()
	return results
}

func (r *Resolver) resolveSeed(ctx context.Context, seed string, port uint16) ([]netip.AddrPort, error) {
	if IsSRV(seed) {
		return r.resolveSRV(ctx, seed)
	}
	if _, portText, err := net.SplitHostPort(seed); err == nil {
		number, err := strconv.ParseUint(portText, 10, 16)
		if err != nil {
			return nil, fmt.Errorf("has no port number in %q", seed)
		}
		port = uint16(number)
	}
	host := SeedHost(seed)
	if ip, err := netip.ParseAddr(host); err == nil {
		return []netip.AddrPort{netip.AddrPortFrom(ip.Unmap(), port)}, nil
	}
	ips, err := r.LookUpHost(ctx, host)
	if err != nil {
		if IsSRV(host) {
			return nil, fmt.Errorf("cannot be resolved (remove the port to use SRV records): %w", err)
		}
		return nil, fmt.Errorf("cannot be resolved: %w", err)
	}
	found := make([]netip.AddrPort, len(ips))
	for i, ip := range ips {
		found[i] = netip.AddrPortFrom(ip.Unmap(), port)
	}
	return found, nil
}

// resolveSRV returns the addresses of a random sample of name's targets. It ignores priorities
// and weights, because the two sides of a network split must find each other whatever theirs are.
func (r *Resolver) resolveSRV(ctx context.Context, name string) ([]netip.AddrPort, error) {
	// If only some records are malformed, LookupSRV returns the others with the error.
	_, records, err := r.lookUpSRV(ctx, "", "", name)
	if err != nil && len(records) == 0 {
		return nil, fmt.Errorf("cannot be resolved: %w", err)
	}
	var targets []string
	for _, record := range records {
		// The target "." says that the service is not offered.
		if record.Target != "." && record.Port != 0 {
			targets = append(targets, net.JoinHostPort(record.Target, strconv.Itoa(int(record.Port))))
		}
	}
	rand.Shuffle(len(targets), func(i, j int) { // spreads load over the members
		targets[i], targets[j] = targets[j], targets[i]
	})
	targets = targets[:min(len(targets), maxSRVTargets)]

	// During a rollout some targets no longer resolve. That is an error only if none does.
	var found []netip.AddrPort
	var firstErr error
	for _, result := range r.Resolve(ctx, targets, 0) {
		found = append(found, result.Addresses...)
		firstErr = cmp.Or(firstErr, result.Err)
	}
	if len(found) == 0 {
		return nil, cmp.Or(firstErr, errors.New("has no SRV record with a host and a port"))
	}
	slices.SortFunc(found, netip.AddrPort.Compare)
	return slices.Compact(found), nil
}
