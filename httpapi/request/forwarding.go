package request

import (
	"iter"
	"net/http"
	"net/netip"
	"strconv"
	"strings"

	"github.com/murmurate/murmurate/internal/base/ipnet"
	"github.com/murmurate/murmurate/internal/httpsyntax"
)

// forwardingHeader describes a header to which each proxy appends the address of its peer.
type forwardingHeader struct {
	name string // in canonical form
	// cutLast splits the last entry off a list and trims its spaces. It reads only that entry.
	cutLast func(list string) (rest, entry string, more bool)
	// address returns the address in an entry. ok is false if there is none.
	address func(entry string) (addr netip.Addr, ok bool)
}

// fromRight yields the entries in the lines of h, beginning with the one that the nearest proxy wrote.
// The lines form one list, whose empty elements are ignored (RFC 9110, sections 5.3 and 5.6.1).
func (h forwardingHeader) fromRight(lines []string) iter.Seq[string] {
	return func(yield func(string) bool) {
		for i := len(lines) - 1; i >= 0; i-- {
			for rest, more := lines[i], true; more; {
				var entry string
				rest, entry, more = h.cutLast(rest)
				if entry != "" && !yield(entry) {
					return
				}
			}
		}
	}
}

// xForwardedFor is the X-Forwarded-For header: a comma-separated list of addresses.
var xForwardedFor = forwardingHeader{"X-Forwarded-For", cutLastAddress, ParseAddress}

// forwardingHeaderNamed returns how to read the header with the given name. A header
// such as X-Real-IP is read like X-Forwarded-For: if a proxy appends its address
// instead of replacing what the client sent, the proxy's still counts.
func forwardingHeaderNamed(name string) forwardingHeader {
	name = http.CanonicalHeaderKey(name)
	switch name {
	case "":
		return xForwardedFor
	case forwarded.name:
		return forwarded
	case "Cloudfront-Viewer-Address":
		return forwardingHeader{name, cutLastAddress, parseViewerAddress}
	}
	return forwardingHeader{name, cutLastAddress, ParseAddress}
}

// parseViewerAddress reads CloudFront's form, in which a port follows even an IPv6
// address without brackets.
func parseViewerAddress(s string) (addr netip.Addr, ok bool) {
	if colon := strings.LastIndexByte(s, ':'); colon >= 0 && isPort(s[colon:]) {
		addr, ok = ParseAddress(s[:colon])
		if ok {
			return addr, true
		}
	}
	return ParseAddress(s)
}

// cutLastAddress splits the last entry off a comma-separated list.
func cutLastAddress(list string) (rest, entry string, more bool) {
	comma := strings.LastIndexByte(list, ',')
	return list[:max(comma, 0)], httpsyntax.TrimSpace(list[comma+1:]), comma >= 0
}

// ParseAddress parses an address as proxies and RemoteAddr write it: IPv4 or bracketed IPv6 with
// an optional port, or bare IPv6. The result has no zone, and is IPv4 if it stands for that.
func ParseAddress(s string) (addr netip.Addr, ok bool) {
	host := s
	bracketed := false
	switch colon := strings.IndexByte(s, ':'); {
	case strings.HasPrefix(s, "["):
		var port string
		host, port, bracketed = strings.Cut(s[1:], "]")
		if !bracketed || (port != "" && !isPort(port)) {
			return addr, false
		}
	case colon >= 0 && colon == strings.LastIndexByte(s, ':'): // IPv6 has two or more
		host = s[:colon]
		if !isPort(s[colon:]) {
			return addr, false
		}
	}
	host, zone, zoned := strings.Cut(host, "%") // parsing it would keep a copy of the zone
	addr, err := netip.ParseAddr(host)
	if err != nil || ((bracketed || zoned) && !addr.Is6()) || (zoned && zone == "") {
		return netip.Addr{}, false
	}
	return ipnet.Unmap(addr), true
}

// isPort reports whether s is a colon and a port, by number or obfuscated
// (RFC 7239, section 6).
func isPort(s string) bool {
	s, colon := strings.CutPrefix(s, ":")
	if name, obfuscated := strings.CutPrefix(s, "_"); colon && obfuscated {
		return name != "" && !strings.ContainsFunc(name, notObfuscated)
	}
	_, err := strconv.ParseUint(s, 10, 16)
	return colon && err == nil
}

// notObfuscated reports whether r is not allowed in an obfuscated port.
func notObfuscated(r rune) bool {
	return (r < '0' || r > '9') && (r < 'A' || r > 'Z') && (r < 'a' || r > 'z') && !strings.ContainsRune("._-", r)
}
