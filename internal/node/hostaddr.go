package node

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/murmurate/murmurate/cluster/membership"
)

// advertiseAuto is the value of the advertise setting that asks for [hostAddress].
const advertiseAuto = "auto"

// A platform publishes the first instance of a service in DNS shortly after starting it. A host
// with several addresses waits seedWait for that, and asks again after each seedPause.
const (
	seedWait  = 5 * time.Second
	seedPause = 500 * time.Millisecond
)

// hostAddress returns the address at which other nodes reach a listener that is bound to bind.
// For 0.0.0.0 or ::, that is the host's only address, or else the one in the seeds' network. If
// the seeds do not tell, it is the only IPv4 address. hostAddress does not guess among several.
func hostAddress(ctx context.Context, bind netip.Addr, join []string) (netip.Addr, error) {
	if !bind.IsUnspecified() {
		return bind, nil
	}
	own, err := membership.InterfaceAddresses()
	if err != nil {
		return netip.Addr{}, err
	}
	if len(own) == 1 || len(join) == 0 {
		return onlyHostAddress(own)
	}
	seeds, seedErr := awaitSeeds(ctx, join)
	if err := ctx.Err(); err != nil {
		return netip.Addr{}, err
	}
	if addr, found := addressToward(ctx, own, seeds); found {
		return addr, nil
	}
	addr, err := onlyHostAddress(own)
	switch {
	case err == nil:
		return addr, nil
	case seedErr != nil:
		return netip.Addr{}, fmt.Errorf("%w, and %w", err, seedErr)
	case allLoopback(seeds):
		// The whole cluster is on this host.
		return sourceAddress(ctx, seeds[0])
	}
	return netip.Addr{}, fmt.Errorf("%w, and no route to %v", err, seeds)
}

// awaitSeeds resolves join until it has an address or seedWait has passed. It returns the
// addresses, IPv4 first, and the error of a seed that failed, if any did.
func awaitSeeds(ctx context.Context, join []string) ([]netip.Addr, error) {
	deadline := time.Now().Add(seedWait)
	for {
		var seeds []netip.Addr
		var err error
		for _, result := range membership.NewResolver().Resolve(ctx, join, 0) {
			if result.Err != nil {
				err = fmt.Errorf("the seed %s %w", result.Seed, result.Err)
			}
			for _, address := range result.Addresses {
				seeds = append(seeds, address.Addr())
			}
		}
		if len(seeds) > 0 || time.Now().After(deadline) {
			slices.SortFunc(seeds, netip.Addr.Compare)
			return seeds, err
		}
		select {
		case <-time.After(seedPause):
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// addressToward returns the one of own that is itself a seed, or else from which the host
// reaches a seed.
func addressToward(ctx context.Context, own, seeds []netip.Addr) (netip.Addr, bool) {
	for _, seed := range seeds {
		if slices.Contains(own, seed) {
			return seed, true
		}
	}
	for _, seed := range seeds {
		source, err := sourceAddress(ctx, seed)
		if err == nil && slices.Contains(own, source) {
			return source, true
		}
	}
	return netip.Addr{}, false
}

// sourceAddress asks the kernel from which address it would send to destination. Connecting
// a UDP socket sends nothing, so any port will do.
func sourceAddress(ctx context.Context, destination netip.Addr) (netip.Addr, error) {
	const discardPort = 9
	conn, err := new(net.Dialer).DialContext(ctx, "udp", netip.AddrPortFrom(destination, discardPort).String())
	if err != nil {
		return netip.Addr{}, err
	}
	source, err := netip.ParseAddrPort(conn.LocalAddr().String())
	return source.Addr(), errors.Join(err, conn.Close())
}

func allLoopback(addrs []netip.Addr) bool {
	for _, addr := range addrs {
		if !addr.IsLoopback() {
			return false
		}
	}
	return len(addrs) > 0
}

// onlyHostAddress returns the only IPv4 address of all or, if there is none, the only IPv6
// address. Loopback and link-local addresses do not count.
func onlyHostAddress(all []netip.Addr) (netip.Addr, error) {
	all = slices.DeleteFunc(all, func(a netip.Addr) bool { return !a.IsGlobalUnicast() })
	if slices.ContainsFunc(all, netip.Addr.Is4) {
		all = slices.DeleteFunc(all, netip.Addr.Is6)
	}
	slices.SortFunc(all, netip.Addr.Compare)
	all = slices.Compact(all)
	switch len(all) {
	case 0:
		return netip.Addr{}, errors.New("this host has only loopback and link-local addresses")
	case 1:
		return all[0], nil
	}
	return netip.Addr{}, fmt.Errorf("this host has several addresses, %v", all)
}
