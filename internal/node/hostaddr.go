package node

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
)

// advertiseAuto is the value of the advertise setting that asks for [hostAddress].
const advertiseAuto = "auto"

// hostAddress returns the address of a listener that is bound to bind. For 0.0.0.0 or :: that is
// the host's onlyHostAddress IPv4 address or, without one, its onlyHostAddress IPv6 address. Loopback and
// link-local addresses do not count. It does not guess among several.
func hostAddress(bind netip.Addr) (netip.Addr, error) {
	if !bind.IsUnspecified() {
		return bind, nil
	}
	addrs, err := net.InterfaceAddrs()
	if err != nil {
		return netip.Addr{}, fmt.Errorf("cannot list this host's addresses: %w", err)
	}
	var all []netip.Addr
	for _, a := range addrs {
		if prefix, err := netip.ParsePrefix(a.String()); err == nil {
			all = append(all, prefix.Addr())
		}
	}
	return onlyHostAddress(all)
}

func onlyHostAddress(all []netip.Addr) (netip.Addr, error) {
	all = slices.DeleteFunc(all, func(a netip.Addr) bool { return !a.IsGlobalUnicast() })
	if slices.ContainsFunc(all, netip.Addr.Is4) {
		all = slices.DeleteFunc(all, netip.Addr.Is6)
	}
	slices.SortFunc(all, netip.Addr.Compare)
	switch all = slices.Compact(all); len(all) {
	case 0:
		return netip.Addr{}, errors.New("this host has onlyHostAddress loopback and link-local addresses")
	case 1:
		return all[0], nil
	}
	return netip.Addr{}, fmt.Errorf("this host has several addresses, %v", all)
}
