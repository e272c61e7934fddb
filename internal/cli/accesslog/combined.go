package accesslog

import (
	"errors"
	"fmt"
	"net/netip"
	"strings"
)

// emptyUser is how Apache logs a user whose name is empty.
const emptyUser = `""`

// splitCombined reads the Common and Combined formats:
//
//	[vhost] client ident user [time] "request" status bytes ["referer" "user agent"] [extras]
func (p *parser) splitCombined(s string) error {
	n := p.names
	head, s, ok := cutAtTime(s)
	stamp, s, closed := strings.Cut(s, "]")
	s = skipSpaces(s)
	if !ok || !closed || !isQuoted(s) {
		return errUnknown
	}
	p.splitCombinedHead(head)
	p.set(n.time, stamp)
	request, s := cutValue(s)
	p.set(n.request, unescape(request))
	status, s := cutWord(s)
	if err := checkStatus(status); err != nil {
		return err
	}
	p.set(n.status, status)
	_, s = cutWord(s) // bytes
	for _, header := range [...]*field{n.referer, n.agent} {
		if !isQuoted(s) {
			break
		}
		var value string
		value, s = cutValue(s)
		p.set(header, unescape(value))
	}
	p.splitExtras(s)
	return nil
}

// cutAtTime splits s around the " [" that opens the time. An IPv6 address and a user's name can
// also have brackets.
func cutAtTime(s string) (head, rest string, ok bool) {
	for from := 0; ; {
		i := strings.IndexByte(s[from:], '[')
		if i < 0 {
			return "", "", false
		}
		from += i + 1
		digits, rest := cutDigits(s[from:])
		isTime := len(digits) >= 9 || (digits != "" && rest != "" && (rest[0] == '/' || rest[0] == '-'))
		if isTime && from > 1 && s[from-2] == ' ' {
			return strings.TrimRight(s[:from-2], " "), s[from:], true
		}
	}
}

func (p *parser) splitCombinedHead(s string) {
	client, rest := cutClient(s)
	if rest != "" && rest[0] != '-' { // an ident, or else the client after a virtual host
		if second, after := cutClient(rest); strings.Contains(after, " ") && isAddressList(second) {
			p.set(p.names.host, client)
			client = second
			rest = after
		}
	}
	p.set(p.names.client, client)
	if _, user := cutWord(rest); user != emptyUser {
		p.set(p.names.user, unescape(user))
	}
}

// cutClient returns the first word of s, or the list "a, b" that a server logs when it takes
// the client from X-Forwarded-For.
func cutClient(s string) (client, rest string) {
	word, rest := cutWord(s)
	for strings.HasSuffix(word, ",") && rest != "" {
		word, rest = cutWord(rest)
	}
	return strings.TrimRight(s[:len(s)-len(rest)], " "), rest
}

// isAddressList reports whether s is an address, or a list that ends with one.
func isAddressList(s string) bool {
	last := skipSpaces(s[strings.LastIndexByte(s, ',')+1:])
	if !strings.ContainsAny(last, ".:") {
		return false
	}
	_, err := netip.ParseAddr(withoutPort(last))
	return err == nil
}

// checkStatus guards the formats without field names: a status in its place shows that the
// line is whole up to there. Servers write 0, -1 or "-" when they sent no response.
func checkStatus(s string) error {
	switch {
	case len(s) == 3 && allDigits(s), s == "0", s == "-1", s == "-":
		return nil
	case s == "":
		return errors.New("the line ends before the status")
	}
	return fmt.Errorf("expected a status, got %s", quote(s))
}

// splitExtras reads what follows the standard fields. A value without a key is used only if
// its form leaves little doubt, or if a mapping names its position.
func (p *parser) splitExtras(s string) {
	n := p.names
	for i := 0; s != ""; i++ {
		quoted := isQuoted(s)
		var key, value string
		if !quoted {
			if word, _ := cutWord(s); strings.IndexByte(word, '=') > 0 {
				key, s, _ = strings.Cut(s, "=")
			}
		}
		value, s = cutValue(s)
		value = unescape(value)
		if i < len(n.extras) {
			p.set(n.extras[i], value)
		}
		digits, unit := cutDigits(value)
		switch {
		case key != "":
			p.setExtra(n.field(key), value)
		case i == 0 && quoted && isAddressList(value): // nginx's "main" format
			p.set(n.forwardedFor, value)
		case digits != "" && len(unit) == 4 && unit[0] == '.' && allDigits(unit[1:]): // nginx's $request_time
			p.set(n.seconds, value)
		case digits != "" && unit == "ms": // Traefik
			p.set(n.milliseconds, digits)
		}
	}
}

// setExtra is set for a key=value pair, which replaces a standard field only by a mapping.
func (p *parser) setExtra(f *field, value string) {
	for _, u := range f.uses {
		if u.rank == mappedRank {
			p.set(f, value)
			return
		}
	}
	values := p.values
	chosen := p.chosen
	p.set(f, value)
	for _, r := range [...]role{roleTime, roleDate, roleIP, roleStatus} {
		p.values[r] = values[r]
		p.chosen[r] = chosen[r]
	}
}
