package doctor

import (
	"fmt"
	"net/netip"
)

// widestPrivateBits is the prefix length of fc00::/7. Any wider network has strangers in it.
const widestPrivateBits = 7

// Proxies returns a finding for each trusted network that is too wide to hold only proxies.
func Proxies(trusted []netip.Prefix) (found []Finding) {
	for _, network := range trusted {
		if network.Bits() < widestPrivateBits {
			found = append(found, Finding{
				Level: Warning, Check: "proxies", Setting: "http.trusted_proxies",
				Problem: fmt.Sprintf("all of %v is trusted as a proxy, so clients can choose their address, to escape a limit or use up another's", network),
				Fix:     "list only the networks of your own proxies in http.trusted_proxies (httpapi.WithTrustedProxies in Go)",
			})
		}
	}
	return found
}
