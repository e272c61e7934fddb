package membership

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strconv"
)

// addresses are this node's validated gossip addresses.
type addresses struct {
	// bind is where gossip listens; its port may be 0.
	bind netip.AddrPort
	// advertise is where other nodes reach bind. If it uses bind's port and that is 0, its
	// port is 0 until gossip is bound.
	advertise netip.AddrPort
}

// checkAddresses parses the addresses of o and refuses those by which other
// nodes could not reach this one. Its errors begin with the setting's name.
func checkAddresses(o *Options) (addresses, error) {
	var a addresses
	var err error
	a.bind, err = netip.ParseAddrPort(o.GossipAddress)
	if err != nil {
		return a, fmt.Errorf("cluster.gossip (--gossip): %q must be an IP address and a port, such as 127.0.0.1:7381", o.GossipAddress)
	}
	a.advertise, err = advertised(o.Advertise, a.bind)
	if err != nil {
		return a, err
	}
	return a, errors.Join(checkGossipAddress(a, o.Join), checkPeerAddress(a, o.PeerAddress))
}

// advertised parses cluster.advertise, taking any missing part from bind.
func advertised(setting string, bind netip.AddrPort) (netip.AddrPort, error) {
	if setting == "" {
		return bind, nil
	}
	if ap, err := netip.ParseAddrPort(setting); err == nil {
		return ap, nil
	}
	if ip, err := netip.ParseAddr(setting); err == nil {
		return netip.AddrPortFrom(ip, bind.Port()), nil
	}
	return netip.AddrPort{}, fmt.Errorf("cluster.advertise: %q must be an IP address, with or without a port", setting)
}

// checkGossipAddress rejects a gossip address that the seeds could not reach.
func checkGossipAddress(a addresses, join []string) error {
	ip := a.advertise.Addr()
	if ip.IsUnspecified() {
		return fmt.Errorf("cluster.gossip (--gossip): %s stands for every address of this host; set cluster.advertise to the one by which the other nodes reach it, or to auto", ip)
	}
	if !ip.IsLoopback() {
		return nil
	}
	for _, seed := range join {
		if s, err := netip.ParseAddr(seedHost(seed)); err == nil && !s.IsLoopback() {
			return fmt.Errorf("cluster.gossip (--gossip): %s cannot be reached from %s, which this node is to join; set cluster.secret and leave cluster.gossip and cluster.peer unset, or set both to this host's address in that network", ip, s)
		}
	}
	return nil
}

// checkPeerAddress rejects a peer address that is malformed or that other nodes could not reach.
func checkPeerAddress(a addresses, peer string) error {
	host, port, err := net.SplitHostPort(peer)
	if err != nil || host == "" {
		return fmt.Errorf("cluster.peer (--peer): %q must be the host:port by which the other nodes reach this one", peer)
	}
	if n, err := strconv.ParseUint(port, 10, 16); err != nil || n == 0 {
		return fmt.Errorf("cluster.peer (--peer): %q must have a port from 1 to 65535", peer)
	}
	if len(peer) > maxAddressBytes {
		return fmt.Errorf("cluster.peer (--peer): must be at most %d bytes", maxAddressBytes)
	}
	ip, err := netip.ParseAddr(host)
	literal := err == nil // a host name is resolved by the other nodes
	if literal && ip.IsUnspecified() {
		return fmt.Errorf("cluster.peer (--peer): %s stands for every address of this host; set cluster.advertise to the one by which the other nodes reach it, or to auto", ip)
	}
	if literal && ip.IsLoopback() && !a.advertise.Addr().IsLoopback() {
		return fmt.Errorf("cluster.peer (--peer): %s cannot be reached by the nodes that reach gossip at %s; set cluster.peer to an address in that network", ip, a.advertise.Addr())
	}
	return nil
}

// seedHost returns the host of an address whose port is optional.
func seedHost(seed string) string { return SeedHost(seed) }
