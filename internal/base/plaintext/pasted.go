package plaintext

import (
	"net/netip"
	"strings"
)

// PastedKey returns an address, a network or a fingerprint without the white space around it. It returns any
// other key as it is, because the space may be a part of that.
func PastedKey(written string) string {
	bare := strings.TrimSpace(written)
	if bare == written {
		return written
	}
	value := strings.TrimPrefix(bare, "ip=")
	_, notAddress := netip.ParseAddr(value)
	_, notNetwork := netip.ParsePrefix(value)
	if notAddress == nil || notNetwork == nil || strings.HasPrefix(bare, "fp:") {
		return bare
	}
	return written
}
